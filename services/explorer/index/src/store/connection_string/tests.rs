use super::*;

fn servers(text: &str) -> String {
    let parsed: ConnectionString = text.parse().expect(text);
    let describe = |host: &Host| super::super::postgres::describe(&host.options);
    let servers: Vec<String> = parsed.hosts.iter().map(describe).collect();
    servers.join("; ")
}

#[test]
fn all_forms_of_libpq_are_accepted() {
    for text in [
        "postgres://ann@db:1/shop",
        "postgresql://ann@db/shop?port=1&connect_timeout=5&keepalives=0",
        "postgres://ann:p#s/w?rd@db:1/shop",
        "postgres://ann@/shop?host=db&port=1",
        "postgres://%61nn@db:1?dbname=shop&hostaddr=127.0.0.1",
        "host=db port=1 user=ann dbname=shop",
        "postgres://ann:p@ss@db:1/shop",
        "postgres://ann:p?s=s@db:1/shop",
        "postgres://ann@db:1/shop?password=p@ss",
        "postgres://db:1/shop?user=ann&password=p@ss",
        "postgres://db:1?user=ann&password=p@ss&dbname=shop",
        "postgres://ann@db:1/shop?client_encoding=UTF8&gssencmode=disable&channel_binding=prefer",
        r" host = db  port='1' password='it\'s a secret' user=a\nn dbname=shop ",
    ] {
        assert_eq!(servers(text), "ann@db:1/shop", "{text}");
    }
    for (text, expected) in [
        ("postgres://a@[::1]:1/d", "a@::1:1/d"),
        ("postgres://a@%2Frun%2Fpg:1/d", "a@/run/pg:1/d"),
        ("postgres://a@x:1,y:2/d", "a@x:1/d; a@y:2/d"),
        ("user=a host=x,y port=1 dbname=d", "a@x:1/d; a@y:1/d"),
        ("postgres://a@x:1?dbname=c++", "a@x:1/c++"),
        ("postgres://x/d?port=1&password=p&user=a@y", "a@y@x:1/d"),
    ] {
        assert_eq!(servers(text), expected);
    }
}

#[test]
fn security_settings_in_the_environment_are_enforced_or_refused() {
    let parse = |text, name: &str, value: &str| {
        ConnectionString::parse(text, |variable| {
            (variable == name).then(|| value.to_owned())
        })
    };
    for (variable, value) in [
        ("PGCHANNELBINDING", "require"),
        ("PGCHANNELBINDING", "required"),
        ("PGGSSENCMODE", "require"),
        ("PGREQUIREAUTH", "scram-sha-256"),
        ("PGREQUIREPEER", "postgres"),
        ("PGSSLCRL", "revoked.pem"),
        ("PGSSLMINPROTOCOLVERSION", "TLSv1.3"),
        ("PGSERVICE", "shop"),
    ] {
        let error = parse("host=db", variable, value).err().expect(variable);
        assert!(error.to_string().contains(variable), "{error}");
    }
    assert!(parse("channel_binding=disable", "PGCHANNELBINDING", "require").is_ok());
    let parsed = parse("host=db", "PGREQUIRESSL", "1").unwrap();
    assert!(matches!(
        parsed.hosts[0].options.get_ssl_mode(),
        PgSslMode::Require
    ));
    for (default, expected) in [("prefer", "Require"), ("verify-full", "VerifyFull")] {
        let parsed = parse("host=db requiressl=1", "PGSSLMODE", default).unwrap();
        let mode = parsed.hosts[0].options.get_ssl_mode();
        assert_eq!(format!("{mode:?}"), expected);
    }
}

#[test]
fn a_private_passfile_supplies_the_password_of_each_host() {
    use std::os::unix::fs::PermissionsExt as _;

    let file = tempfile::NamedTempFile::new().unwrap();
    let lines = "# comment\nx:2:*:*:other\nx:1:d\\:b:a:one\n*:*:*:a:two\n";
    std::fs::write(&file, lines).unwrap();
    let passwords = |more: &str| {
        let text = format!(
            "host=x,y port=1 user=a dbname=d:b passfile='{}' {more}",
            file.path().display()
        );
        let hosts = ConnectionString::parse(&text, |_| None)?.hosts;
        let password = |host: &Host| host.options.to_url_lossy().password().unwrap().to_owned();
        Ok::<Vec<_>, StoreError>(hosts.iter().map(password).collect())
    };
    assert_eq!(passwords("").unwrap(), ["one", "two"]);
    assert_eq!(passwords("password=given").unwrap(), ["given", "given"]);
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o640)).unwrap();
    assert!(passwords("").unwrap_err().to_string().contains("chmod 600"));
}

#[test]
fn parse_errors_name_the_cause_and_omit_the_password() {
    for (text, expected) in [
        ("mysql://a:hunter2@db/d?x=1", "expected postgres://"),
        ("password='hunter2", "expected postgres://"),
        ("", "expected postgres://"),
        ("pasword=hunter2", "unknown parameter \"pasword\""),
        ("postgres://a:hunter2/d", "the port is not a number"),
        ("postgres://a:hunter2@db/d?sslmode=on", "ssl_mode"),
        ("host=x,y,z port=1,2", "2 ports for 3 hosts"),
        ("host=x,y hostaddr=::1", "1 addresses for 2 hosts"),
        ("hostaddr=db", "not an IP address"),
        ("hostaddr=::1 sslmode=verify-full", "needs a host name"),
        (
            "sslrootcert=system sslmode=require",
            "needs sslmode=verify-full",
        ),
        ("channel_binding=require", "not supported"),
    ] {
        let error = text.parse::<ConnectionString>().err().expect(text);
        let error = error.to_string();
        assert!(error.contains(expected), "{error}");
        assert!(!error.contains("hunter2"), "{error}");
    }
}

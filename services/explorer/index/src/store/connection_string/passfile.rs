//! The parameter `passfile`. sqlx reads such a file only from `PGPASSFILE` or the home directory.

use synod_service::atomic_file::private::is_exposed;

use super::Host;

/// Gives each host the password of the first line `host:port:database:user:password` that matches it.
pub(super) fn apply(path: &str, hosts: &mut [Host]) -> Result<(), String> {
    let file = synod_input::expand_home(path).map_err(|error| error.to_string())?;
    let unreadable = |error: std::io::Error| format!("cannot read the passfile {path}: {error}");
    if is_exposed(&file, &std::fs::metadata(&file).map_err(unreadable)?) {
        return Err(format!(
            "other users can access the passfile {path}; run chmod 600 on it"
        ));
    }
    synod_service::warn_if_public(&file);
    let text = synod_input::read_text(&file).map_err(unreadable)?;
    for host in hosts {
        let password = text.lines().find_map(|line| password_for(host, line));
        // Without a match, a password that sqlx found in `~/.pgpass` must not be sent either.
        host.options = host.options.clone().password(&password.unwrap_or_default());
    }
    Ok(())
}

fn password_for(host: &Host, line: &str) -> Option<String> {
    let fields = split_fields(line);
    let [name, port, database, user, password, ..] = fields.as_slice() else {
        return None;
    };
    let (options, matches) = (&host.options, |field: &str, value: &str| {
        field == "*" || field == value
    });
    let is_host = match host.socket_directory() {
        Some(directory) => name == "localhost" || matches(name, &directory.to_string_lossy()),
        None => matches(name, options.get_host()),
    };
    let is_match = is_host
        && matches(port, &options.get_port().to_string())
        && matches(
            database,
            options.get_database().unwrap_or(options.get_username()),
        )
        && matches(user, options.get_username());
    is_match.then(|| password.clone())
}

/// Splits a line at its colons; a backslash escapes the next character.
fn split_fields(line: &str) -> Vec<String> {
    let (mut fields, mut field, mut chars) = (Vec::new(), String::new(), line.chars());
    while let Some(next) = chars.next() {
        match next {
            ':' => fields.push(std::mem::take(&mut field)),
            '\\' => field.push(chars.next().unwrap_or(next)),
            _ => field.push(next),
        }
    }
    fields.push(field);
    fields
}

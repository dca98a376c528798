//! `docker-compose.yml` lets services end by themselves.

use std::path::Path;
use std::time::Duration;

/// The lines of a part of the file: those below its name that are indented further.
fn part<'f>(file: &'f str, name: &str) -> Vec<&'f str> {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let mut lines = file.lines().skip_while(|line| !line.starts_with(name));
    let first = lines.next().unwrap_or_else(|| panic!("there is no {name}"));
    lines
        .take_while(|line| line.trim().is_empty() || indent(line) > indent(first))
        .collect()
}

#[test]
fn every_service_has_a_sufficient_stop_grace_period() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docker-compose.yml");
    let file = std::fs::read_to_string(path).expect("the file");
    let shared = part(&file, "x-service: &service");
    let grace = shared
        .iter()
        .find_map(|line| line.trim().strip_prefix("stop_grace_period: "));
    let minutes = grace.and_then(|it| it.strip_suffix('m')?.parse::<u64>().ok());
    let grace = Duration::from_secs(60 * minutes.expect("some minutes"));
    // Compose kills after ten seconds where nothing is said; as long may requests alone take.
    assert!(grace > 2 * synod_service::Limits::default().grace);

    // What has the shared settings: these themselves, and the networks that take them over.
    let mut heirs = vec!["*service".to_owned()];
    for line in file.lines().filter(|line| line.starts_with("x-")) {
        if part(&file, line).contains(&"  <<: *service") {
            heirs.extend(line.split_once('&').map(|(_, name)| format!("*{name}")));
        }
    }
    let services = part(&file, "services:");
    let firsts = services.iter().filter(|line| {
        let rest = line.strip_prefix("  ");
        rest.is_some_and(|it| it.starts_with(char::is_alphabetic))
    });
    let mut count = 0;
    // These two are no programs of ours.
    for first in firsts.filter(|it| !["prometheus:", "grafana:"].contains(&it.trim())) {
        let service = format!("{first} {}", part(&file, first).join(" "));
        let mut words = service.split([' ', ',', '[', ']']);
        let is_shared = words.any(|word| heirs.iter().any(|it| it == word));
        assert!(is_shared, "{first}");
        count += 1;
    }
    assert_eq!(count, 60);
}

//! Converts environment variables into settings.

use toml::{Table, Value};

/// Separates the parts of a nested name: `SYNOD_NODE_LIMITS__STREAMS`.
const NESTING: &str = "__";
/// The expected type that serde reports where a setting is a list.
const EXPECTED_LIST: &str = "a sequence";

/// Returns the path of the setting that a variable sets; `None` if it lacks the prefix.
pub(super) fn path(name: &str, prefix: &str) -> Option<Vec<String>> {
    let key = name.strip_prefix(prefix).filter(|it| !it.is_empty())?;
    let key = key.to_ascii_lowercase();
    Some(
        super::http::key_of(&key)
            .split(NESTING)
            .map(str::to_owned)
            .collect(),
    )
}

/// Removes the variables that Kubernetes injects for each Service, such as `SYNOD_NODE_PORT=tcp://10.0.0.1:9330` for
/// one named `synod-node`. A mistaken `SYNOD_NODE_PORT=9330` is still reported.
pub(super) fn remove_service_links(variables: &mut Vec<(String, String)>) {
    variables.retain(|(name, value)| {
        let words: Vec<&str> = name.split('_').collect();
        let is_link = words.windows(2).any(|pair| match pair {
            ["SERVICE", "HOST" | "PORT"] => true,
            ["PORT", number] => number.parse::<u16>().is_ok(),
            _ => false,
        });
        !(is_link || (name.ends_with("_PORT") && value.contains("://")))
    });
}

/// Reads a variable whose type is not known yet: a TOML table or quoted string, else plain text.
pub(super) fn value(text: String) -> Value {
    match parse_toml(&text) {
        Some(value @ (Value::Table(_) | Value::String(_))) => value,
        _ => Value::String(text),
    }
}

/// Sets a nested setting; `None` if a part of the path is not a table.
pub(super) fn insert(mut table: &mut Table, path: &[String], value: Value) -> Option<()> {
    let (last, parents) = path.split_last()?;
    for name in parents {
        table = table
            .entry(name)
            .or_insert(Table::new().into())
            .as_table_mut()?;
    }
    table.insert(last.clone(), value);
    Some(())
}

/// Converts the string at a path to the type that was expected; `None` if that is not possible.
pub(super) fn convert(settings: &mut Table, path: &[String], expected: &str) -> Option<()> {
    let (first, rest) = path.split_first()?;
    let mut setting = settings.get_mut(first)?;
    for name in rest {
        setting = match setting {
            Value::Array(items) => items.get_mut(name.parse::<usize>().ok()?)?,
            other => other.get_mut(name)?,
        };
    }
    let text = setting.as_str()?;
    *setting = match parse_toml(text) {
        Some(list @ Value::Array(_)) => list,
        _ if expected == EXPECTED_LIST => {
            let items = text.split(',').map(str::trim).filter(|it| !it.is_empty());
            Value::Array(items.map(|it| value(it.to_owned())).collect())
        }
        other => other.filter(|it| !it.is_str())?,
    };
    Some(())
}

fn parse_toml(text: &str) -> Option<Value> {
    let mut table: Table = format!("it = {text}").parse().ok()?;
    // Text with a line break can define further keys; then it is not a single value.
    table.remove("it").filter(|_| table.is_empty())
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_kubernetes_service_link_variables_are_removed() {
        let all = [
            ("PORT", "9330"),
            ("PEER", "http://127.0.0.1:9330"),
            ("PORT", "tcp://127.0.0.1:9330"),
            ("2_PORT", "tcp://127.0.0.1:9330"),
            ("PORT_9330_TCP_PORT", "9330"),
            ("SERVICE_HOST", "127.0.0.1"),
            ("SERVICE_PORT_HTTP", "9330"),
        ]
        .map(|(name, value)| (format!("SYNOD_NODE_{name}"), value.to_owned()));
        let mut variables = all.to_vec();
        super::remove_service_links(&mut variables);
        assert_eq!(variables, all[..2]);
    }
}

//! References to earlier results, and expectations on a result.

use serde_json::{Map, Value};

/// Substitutes values for `{name.member}`.
///
/// # Errors
/// A name is undefined.
pub(super) fn fill_in(text: &str, known: &Map<String, Value>) -> Result<String, String> {
    let mut parts = text.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (path, rest) = part
            .split_once('}')
            .ok_or_else(|| format!("{{{part} has no closing brace"))?;
        let value = find(known, path).ok_or_else(|| format!("unknown reference {{{path}}}"))?;
        match value {
            Value::String(text) => filled.push_str(text),
            other => filled.push_str(&other.to_string()),
        }
        filled.push_str(rest);
    }
    Ok(filled)
}

/// Substitutes values in all strings of the expected result.
///
/// # Errors
/// As [`fill_in`].
pub(super) fn filled_in(
    expected: &Map<String, Value>,
    known: &Map<String, Value>,
) -> Result<Map<String, Value>, String> {
    let members = expected.iter().map(|(name, value)| {
        let value = match value {
            Value::String(text) => Value::String(fill_in(text, known)?),
            Value::Object(members) => Value::Object(filled_in(members, known)?),
            other => other.clone(),
        };
        Ok((name.clone(), value))
    });
    members.collect()
}

/// Finds a member by its path, such as `blocks.0`.
fn find<'a>(known: &'a Map<String, Value>, path: &str) -> Option<&'a Value> {
    let mut steps = path.split('.');
    let first = known.get(steps.next()?)?;
    steps.try_fold(first, |value, step| match value {
        Value::Array(values) => values.get(step.parse::<usize>().ok()?),
        other => other.get(step),
    })
}

/// Returns how a result differs from the expected one. Additional fields are ignored.
pub(super) fn difference(expected: &Map<String, Value>, answer: &Value) -> Option<String> {
    expected.iter().find_map(|(name, expected)| {
        let found = answer.get(name).unwrap_or(&Value::Null);
        match expected {
            Value::Object(members) => {
                difference(members, found).map(|what| format!("{name}.{what}"))
            }
            _ => (expected != found).then(|| format!("{name} is {found} instead of {expected}")),
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn placeholders_are_replaced_with_values_from_earlier_results() {
        let known = json!({"a": "b", "mined": {"blocks": ["x", "y"], "height": 7}});
        let known = known.as_object().expect("an object");
        let filled = fill_in("wait {mined.blocks.1} {mined.height} {a}", known);
        assert_eq!(filled.as_deref(), Ok("wait y 7 b"));
        assert!(fill_in("{b}", known).is_err());
        assert!(fill_in("{a", known).is_err());
    }

    #[test]
    fn a_result_may_have_more_fields_than_expected() {
        let answer = json!({"height": 7, "tip": {"hash": "x"}, "more": []});
        let check = |expected: Value| difference(expected.as_object()?, &answer);
        assert_eq!(check(json!({"height": 7, "tip": {"hash": "x"}})), None);
        let wrong = check(json!({"tip": {"hash": "y"}}));
        assert_eq!(wrong.as_deref(), Some("tip.hash is \"x\" instead of \"y\""));
        assert!(check(json!({"none": 1})).is_some());
    }
}

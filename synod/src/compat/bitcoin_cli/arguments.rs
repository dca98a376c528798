//! JSON from the words of a command line, and for the terminal. Both keep the digits of numbers and the order of members.

use anyhow::{Context as _, Result};
use serde_json::value::RawValue;
use synod_rpc::find_method;

/// Returns the `params` of a call. With `is_named`, a word `NAME=VALUE` is a named parameter.
pub(super) fn parameters(method: &str, words: &[String], is_named: bool) -> Result<String> {
    let method = find_method(method);
    let (mut positional, mut named) = (Vec::new(), Vec::new());
    for word in words {
        if let Some((name, word)) = word.split_once('=').filter(|_| is_named) {
            // A member of an options object is JSON if it can be.
            let is_json = method.and_then(|it| it.is_json_named(name));
            let json = value(word, is_json.unwrap_or(true));
            let json = if is_json.is_none() {
                json.or_else(|_| value(word, false))
            } else {
                json
            };
            named.push(format!("{}:{}", value(name, false)?, json?));
        } else {
            positional.push(value(
                word,
                method.is_some_and(|it| it.is_json_at(positional.len())),
            )?);
        }
    }
    let list = format!("[{}]", positional.join(","));
    if named.is_empty() {
        return Ok(list);
    }
    named.extend((!positional.is_empty()).then(|| format!("\"args\":{list}")));
    Ok(format!("{{{}}}", named.join(",")))
}

fn value(word: &str, is_json: bool) -> Result<String> {
    if !is_json {
        return Ok(serde_json::to_string(word)?);
    }
    let json = serde_json::from_str::<&RawValue>(word).ok();
    Ok(json
        .with_context(|| format!("Error parsing JSON: {word}"))?
        .get()
        .to_owned())
}

/// Lays out valid JSON as Bitcoin Core does: one value a line, indented by two spaces.
pub(super) fn indent(json: &str) -> String {
    let (mut output, mut depth) = (String::new(), 0_usize);
    let (mut in_string, mut is_escaped, mut needs_line) = (false, false, false);
    for character in json.chars() {
        if in_string {
            output.push(character);
            in_string = is_escaped || character != '"';
            is_escaped = !is_escaped && character == '\\';
        } else if !character.is_whitespace() {
            let closes = matches!(character, ']' | '}');
            depth = depth.saturating_sub(closes.into());
            if needs_line || closes {
                output.push('\n');
                output.push_str(&"  ".repeat(depth));
            }
            output.push(character);
            output.extend((character == ':').then_some(' '));
            depth += usize::from(matches!(character, '[' | '{'));
            needs_line = matches!(character, '[' | '{' | ',');
            in_string = character == '"';
        }
    }
    output
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use synod_harness::Random;

    use super::*;

    #[test]
    fn only_json_parameters_are_parsed_and_numbers_keep_their_digits() {
        let words = |line: &str| line.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let parse = |method, line, is_named| {
            parameters(method, &words(line), is_named).map_err(|it| it.to_string())
        };
        assert_eq!(
            parse("sendtoaddress", "a 0.10 7", false).as_deref(),
            Ok(r#"["a",0.10,"7"]"#)
        );
        let named = parse("sendtoaddress", "a amount=1.0 comment=x=1", true);
        assert_eq!(
            named.as_deref(),
            Ok(r#"{"amount":1.0,"comment":"x=1","args":["a"]}"#)
        );
        let options = parse("bumpfee", "fee_rate=2 estimate_mode=unset", true);
        assert_eq!(
            options.as_deref(),
            Ok(r#"{"fee_rate":2,"estimate_mode":"unset"}"#)
        );
        assert_eq!(
            parse("sendtoaddress", "a 1,2", false),
            Err("Error parsing JSON: 1,2".to_owned())
        );
    }

    #[test]
    fn indenting_keeps_every_value() {
        assert_eq!(
            indent(r#"{"b":[1.00,{}],"a":""}"#),
            "{\n  \"b\": [\n    1.00,\n    {\n    }\n  ],\n  \"a\": \"\"\n}"
        );
        let (parts, mut random) = (['"', '\\', '[', '}', ',', ':', ' ', 'é'], Random::new(1));
        for _ in 0..2000 {
            let text: String = (0..random.index(6))
                .map(|_| parts[random.index(parts.len())])
                .collect();
            let value = json!([{text.clone(): [text, 1]}]);
            let read = serde_json::from_str::<Value>(&indent(&value.to_string()));
            assert_eq!(read.ok(), Some(value));
        }
    }
}

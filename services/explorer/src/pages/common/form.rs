//! Parses HTML form bodies.

use std::collections::HashMap;

use url::form_urlencoded;

/// The fields of a form, by their names.
pub(crate) struct Form(HashMap<String, String>);

impl Form {
    /// Reads a form; what cannot be read has no fields.
    pub(crate) fn parse(body: &[u8]) -> Self {
        Self(form_urlencoded::parse(body).into_owned().collect())
    }

    /// The text of a field without the space around it; empty where there is none.
    pub(crate) fn text(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |text| text.trim())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_and_garbage_has_none() {
        let form = Form::parse(b"name=a+b%26c&tx=%20%0A00ff&x");
        assert_eq!((form.text("name"), form.text("tx")), ("a b&c", "00ff"));
        assert_eq!(Form::parse(b"\xff\xfe").text("name"), "");
    }
}

//! The form that chooses the period of a list.

use askama::Template;

use super::html::Html;
use crate::texts::Texts;
use crate::views::filter::Dates;

#[derive(Template)]
#[template(path = "_period.html")]
struct PeriodForm<'a> {
    t: &'a Texts,
    path: &'a str,
    days: [String; 2],
}

impl Dates {
    /// Renders the form of a list that has no other filter.
    pub(crate) fn form(&self, path: &str, t: &Texts) -> Html {
        Html::of(&PeriodForm {
            t,
            path,
            days: self.days(),
        })
    }
}

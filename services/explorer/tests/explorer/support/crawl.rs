//! A crawler that follows every link of the pages.

use std::collections::BTreeSet;

use reqwest::{Client, Url};

/// Far more pages than a short chain has.
const MAX_PAGES: usize = 500;

/// Requests everything that is linked from `root`, and returns the paths below it. Each link and redirect must stay below
/// `root` and lead to a successful response without unfilled placeholders or unknown filters. The client must not follow
/// redirects.
pub(crate) async fn crawl(client: &Client, root: &str, unlinked: &[&str]) -> BTreeSet<String> {
    let start = |path| (format!("{root}{path}"), "the start".to_owned());
    let mut waiting: Vec<_> = unlinked.iter().chain(&[""]).map(start).collect();
    let mut seen = BTreeSet::new();
    while let Some((url, referrer)) = waiting.pop() {
        let path = url.strip_prefix(root);
        let path = path.unwrap_or_else(|| panic!("{referrer} leaves the site for {url}"));
        // Each page links its own preferences; those of the home page stand for all.
        let is_repetition = path.starts_with("preferences") && referrer != root;
        if is_repetition || !seen.insert(path.to_owned()) {
            continue;
        }
        assert!(seen.len() < MAX_PAGES, "the links do not end: {url}");
        let response = client.get(&url).send().await.expect("a response");
        let header = |name| Some(response.headers().get(name)?.to_str().ok()?.to_owned());
        let is_page = header("content-type").is_some_and(|it| it.starts_with("text/html"));
        let links = match header("location") {
            Some(location) => vec![location],
            None => {
                assert_eq!(response.status(), 200, "{url}, linked from {referrer}");
                // The files of Swagger UI are large, and not ours.
                match is_page && !path.starts_with("docs") {
                    true => {
                        let html = response.text().await.expect("a page");
                        assert_eq!(placeholder(&html), None, "{url}");
                        assert!(!html.contains("unknown-filter"), "{url}, from {referrer}");
                        links(&html)
                    }
                    false => Vec::new(),
                }
            }
        };
        for link in links {
            let mut target = Url::parse(&url)
                .and_then(|it| it.join(&link))
                .expect("a URL");
            target.set_fragment(None);
            waiting.push((target.into(), url.clone()));
        }
    }
    seen
}

/// Finds the name of an unfilled placeholder, such as `{count}`, in the text of a page.
fn placeholder(html: &str) -> Option<&str> {
    html.split('>')
        .filter_map(|part| part.split('<').next())
        .flat_map(|text| text.split('{').skip(1))
        .filter_map(|rest| Some(rest.split_once('}')?.0))
        .find(|name| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_lowercase()))
}

fn links(html: &str) -> Vec<String> {
    let values = ["href=\"", "src=\""]
        .into_iter()
        .flat_map(|it| html.split(it).skip(1));
    let values = values.filter_map(|it| it.split('"').next());
    values.map(|it| it.replace("&#38;", "&")).collect()
}

//! The documented routes that are nearest to an unknown path.

use std::cmp::Reverse;

use utoipa::openapi::OpenApi;

use crate::docs;

/// Words that users guess, each with the path segment that does the job, such as `("send", "payments")`.
///
/// A segment in braces is a parameter that takes the word as its value.
pub(crate) type RouteWords = &'static [(&'static str, &'static str)];

/// The prefix of the protocol between nodes, which is not for applications.
const PEER_PREFIX: &str = "/p2p/";
/// The most paths that a hint names.
const MAX_NAMED: usize = 3;
/// A longer path gets no suggestion, which bounds the work for a request.
const MAX_PATH_BYTES: usize = 300;
/// The Jaro-Winkler similarity above which a word is a plural or a misspelling of another.
const SIMILAR: f64 = 0.92;

/// Lists the nearest routes with their methods; `None` if none resembles the unknown part of the path.
pub(crate) fn describe(document: &OpenApi, path: &str, words: RouteWords) -> Option<String> {
    let paths = &document.paths.paths;
    let routes = paths.keys().map(String::as_str);
    let routes = Vec::from_iter(routes.filter(|it| !it.starts_with(PEER_PREFIX)));
    let path = &path.to_ascii_lowercase();
    let named = nearest(&routes, path, words).into_iter().map(|route| {
        let mut shown = route.to_owned();
        for (word, parameter) in words.iter().filter(|it| it.1.starts_with('{')) {
            if segments(path).contains(word) {
                shown = shown.replace(parameter, word);
            }
        }
        let methods = Vec::from_iter(docs::methods(&paths[route]).map(|it| it.0));
        format!("{} {shown}", methods.join(" or "))
    });
    let named = Vec::from_iter(named);
    (!named.is_empty()).then(|| named.join(", "))
}

fn nearest<'a>(routes: &[&'a str], path: &str, words: RouteWords) -> Vec<&'a str> {
    if path.len() > MAX_PATH_BYTES {
        return Vec::new();
    }
    let guess = segments(path);
    let known = routes.iter().map(|route| shared_prefix(&guess, route));
    // If the whole path is the start of a route, as `/v1/addresses` is, its last segment counts as the unknown part.
    let known = known.max().unwrap_or(0).min(guess.len().saturating_sub(1));
    let resembles = |segment: &str, among: &[&str]| {
        // Almost every route has the version, so it says nothing about the one that was meant.
        let is_fixed = !segment.starts_with('{') && segment != "v1";
        among.iter().any(|&word| {
            words.iter().any(|it| it.0 == word && it.1 == segment)
                || (is_fixed && strsim::jaro_winkler(word, segment) > SIMILAR)
        })
    };
    let mut ranked = Vec::from_iter(routes.iter().filter_map(|&route| {
        let route_segments = segments(route);
        let count = |among: &[&str]| {
            let similar = route_segments.iter().filter(|it| resembles(it, among));
            similar.count()
        };
        let rank = || {
            let is_elsewhere = route_segments.first() != guess.first();
            let length = route_segments.len();
            let shape = (is_elsewhere, length.abs_diff(guess.len()), length);
            (Reverse(count(&guess)), shape, route)
        };
        (count(&guess[known..]) > 0).then(rank)
    }));
    ranked.sort_unstable();
    let best = ranked.first().map(|it| it.0);
    let closest = ranked.into_iter().filter(|it| Some(it.0) == best);
    closest.take(MAX_NAMED).map(|it| it.2).collect()
}

fn segments(path: &str) -> Vec<&str> {
    path.split('/').filter(|it| !it.is_empty()).collect()
}

/// Counts the first segments of a path that fit a route.
fn shared_prefix(guess: &[&str], route: &str) -> usize {
    let pairs = guess.iter().zip(segments(route));
    pairs
        .take_while(|(word, segment)| *word == segment || segment.starts_with('{'))
        .count()
}

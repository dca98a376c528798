use super::super::{
    BUCKET_SIZE, MAX_SOURCES, NEW_BUCKETS_PER_SOURCE, SOURCE_BURST, SOURCE_INTERVAL_MS,
    SavedAddress,
};
use super::*;
use crate::net::UrlPolicy;

fn url(a: u8, b: u8, c: u8, d: u8) -> PeerUrl {
    let text = format!("http://{a}.{b}.{c}.{d}:9330");
    PeerUrl::parse(&text, UrlPolicy::Operator).expect("a URL")
}

fn ip(a: u8, b: u8) -> IpAddr {
    [a, b, 0, 1].into()
}

/// Adds an address as one that this node asked for.
fn announce(book: &mut AddressBook, url: &PeerUrl, source: IpAddr) -> bool {
    book.allow_full_response(source, 0);
    book.add(url, Some(source), 1000, 0)
}

#[test]
fn p08_ten_thousand_addresses_of_one_network_fill_one_bucket() {
    let mut book = AddressBook::new((1, 2));
    for n in 0..10_000_u32 {
        let [.., c, d] = n.to_be_bytes();
        announce(&mut book, &url(66, 6, c, d), ip(66, 6));
    }
    // One group announced by one group is one bucket.
    assert_eq!(book.len(), 64);
    // Announced by a thousand sources of as many networks it is at most a thousand buckets, but
    // each source alone reaches few of them.
    let mut book = AddressBook::new((1, 2));
    for n in 0..20_000_u32 {
        let [_, b, c, d] = n.to_be_bytes();
        announce(&mut book, &url(c, d, b, 1), ip(66, 6));
    }
    let most = (NEW_BUCKETS_PER_SOURCE * BUCKET_SIZE) as usize;
    assert!(book.len() <= most, "{}", book.len());
}

#[test]
fn p08_honest_addresses_survive_the_flood_and_a_restart() {
    let mut book = AddressBook::new((1, 2));
    let honest: Vec<PeerUrl> = (1..=20).map(|n| url(20 + n, n, 1, 1)).collect();
    for (n, url) in (1_u8..).zip(&honest) {
        assert!(announce(&mut book, url, ip(20 + n, n)));
        book.record_success(url, 2000);
    }
    for n in 0..10_000_u32 {
        let [.., c, d] = n.to_be_bytes();
        let evil = url(66, 6, c, d);
        announce(&mut book, &evil, ip(66, 6));
        book.record_success(&evil, 3000);
    }
    // Eight buckets of tried ones and one of new ones at most.
    assert!(book.len() <= 20 + 9 * 64, "{}", book.len());
    book.set_anchors(vec![
        honest[0].clone(),
        honest[1].clone(),
        honest[2].clone(),
    ]);
    let mut book = AddressBook::restore(&book.save()).expect("the same version");
    let announced = book.to_announce(MAX_ANNOUNCED_ADDRESSES);
    assert!(honest.iter().all(|it| announced.contains(it)));
    // After the start two anchors are asked first, then one of each network.
    let mut wanted = Wanted {
        may_share_group: true,
        ..Wanted::default()
    };
    let mut chosen = Vec::new();
    for random in 0..8 {
        let url = book.select(&wanted, 4000, random * 2).expect("an address");
        wanted.peers.insert(url.clone());
        chosen.push(url);
    }
    assert_eq!(chosen[..2], [honest[1].clone(), honest[0].clone()]);
    let evil = |it: &&PeerUrl| it.as_str().starts_with("http://66.6.");
    assert!(chosen.iter().filter(evil).count() <= 1);
}

#[test]
fn p08_a_source_earns_one_address_each_ten_seconds() {
    let mut book = AddressBook::new((1, 2));
    let mut announced = 0;
    for n in 0..200 {
        announced += u64::from(book.add(&url(1 + n, 1, 1, 1), Some(ip(66, 6)), 0, 0));
    }
    assert_eq!(announced, SOURCE_BURST);
    assert!(!book.add(
        &url(210, 1, 1, 1),
        Some(ip(66, 6)),
        0,
        SOURCE_INTERVAL_MS - 1
    ));
    assert!(book.add(&url(210, 1, 1, 1), Some(ip(66, 6)), 0, SOURCE_INTERVAL_MS));
    assert!(!book.add(&url(211, 1, 1, 1), Some(ip(66, 6)), 0, SOURCE_INTERVAL_MS));
    assert!(book.add(&url(211, 1, 1, 1), Some(ip(77, 7)), 0, SOURCE_INTERVAL_MS));
    for n in 0..5000_u32 {
        let [.., c, d] = n.to_be_bytes();
        book.add(&url(211, 1, 1, 1), Some([c, d, 0, 1].into()), 0, 0);
    }
    assert!(book.source_limits.len() <= MAX_SOURCES);
}

#[test]
fn p09_numbers_are_64_bits_wide_and_never_reused() {
    let mut book = AddressBook::new((1, 2));
    book.next_id = u64::from(u32::MAX);
    for n in 1..=3 {
        let url = url(1, 1, 1, n);
        assert!(announce(&mut book, &url, ip(1, 1)) || book.len() < usize::from(n));
        book.remove(&url);
    }
    assert_eq!(book.next_id, u64::from(u32::MAX) + 3);
    assert!(book.is_empty() && book.new.is_empty() && book.by_url.is_empty());
}

#[test]
fn an_address_that_fails_makes_way_only_in_a_full_bucket() {
    let mut book = AddressBook::new((1, 2));
    let first = url(1, 1, 1, 1);
    assert!(announce(&mut book, &first, ip(1, 1)));
    assert!(!announce(&mut book, &first, ip(1, 1)), "it is there");
    for _ in 0..MAX_FAILURES {
        book.record_failure(&first);
    }
    for n in 2..=65 {
        assert!(book.by_url.contains_key(&first));
        assert!(announce(&mut book, &url(1, 1, 1, n), ip(1, 1)));
    }
    assert!(!book.by_url.contains_key(&first));
    assert!(!announce(&mut book, &url(1, 1, 1, 66), ip(1, 1)));
    assert_eq!(book.len(), 64);
}

#[test]
fn an_address_that_fails_is_retried_with_a_capped_backoff() {
    for (has_worked, waits, longest) in [
        (true, [4, 8, 16, 32], 60),
        (false, [60, 120, 240, 480], 600),
    ] {
        let mut book = AddressBook::new((1, 2));
        let (peer, any, mut now) = (url(1, 1, 1, 1), Wanted::default(), 0);
        announce(&mut book, &peer, ip(1, 1));
        assert_eq!(book.select(&any, now, 0).as_ref(), Some(&peer));
        if has_worked {
            book.record_success(&peer, now);
        }
        assert_eq!(book.select(&any, RETRY_AFTER_S - 1, 0), None);
        for wait in waits.into_iter().chain([longest; 100]) {
            book.record_failure(&peer);
            now += wait;
            assert_eq!(book.select(&any, now - 1, 0), None);
            assert_eq!(book.select(&any, now, 0).as_ref(), Some(&peer));
        }
        assert_eq!(book.select(&any, 0, 0), Some(peer), "the clock went back");
    }
}

#[test]
fn another_network_group_is_preferred_unless_its_address_has_only_failed() {
    let all = [
        url(10, 0, 0, 1),
        url(10, 0, 0, 2),
        url(10, 1, 0, 1),
        url(10, 2, 0, 1),
    ];
    let [peer, neighbor, dead, distant] = &all;
    for (may_share_group, expected) in [
        (true, vec![distant, neighbor, dead]),
        (false, vec![distant, dead]),
    ] {
        let mut book = AddressBook::new((1, 2));
        for url in &all {
            announce(&mut book, url, ip(10, 0));
        }
        for _ in 0..MAX_FAILURES {
            book.record_failure(dead);
        }
        let wanted = Wanted {
            peers: [peer.clone()].into(),
            may_share_group,
            only_new: false,
        };
        let order: Vec<_> = std::iter::from_fn(|| book.select(&wanted, 0, 0)).collect();
        assert_eq!(order.iter().collect::<Vec<_>>(), expected);
    }
}

#[test]
fn a_book_of_another_version_or_with_junk_does_not_stop_a_node() {
    let mut saved = AddressBook::new((1, 2)).save();
    saved.addresses.push(SavedAddress {
        url: "gopher://x".to_owned(),
        source: [0; 5],
        added: 0,
        last_success: None,
        failures: 0,
        is_tried: true,
    });
    let book = AddressBook::restore(&saved).expect("this version");
    assert!(book.is_empty());
    saved.version = 2;
    assert!(AddressBook::restore(&saved).is_none());
}

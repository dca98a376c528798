//! Simulated links: latency, bandwidth, loss and partitions.

use std::collections::{BTreeSet, HashMap};

use crate::queue::Micros;
use crate::random::Random;

/// The speed of light in optical fiber.
const FIBRE_KM_PER_MS: u64 = 200;
/// The length of a cable as a percentage of the great-circle distance.
const DETOUR_PERCENT: u64 = 150;

/// Data center locations on six continents, and the great-circle distances between them in
/// kilometers.
const CITIES: [&str; 8] = [
    "Washington",
    "San Francisco",
    "São Paulo",
    "Frankfurt",
    "Johannesburg",
    "Mumbai",
    "Tokyo",
    "Sydney",
];
const KILOMETRES: [[u64; 8]; 8] = [
    [0, 3_922, 7_630, 6_528, 13_043, 12_846, 10_907, 15_713],
    [3_922, 0, 10_434, 9_134, 16_965, 13_494, 8_272, 11_947],
    [7_630, 10_434, 0, 9_829, 7_429, 13_774, 18_535, 13_357],
    [6_528, 9_134, 9_829, 0, 8_698, 6_564, 9_333, 16_483],
    [13_043, 16_965, 7_429, 8_698, 0, 6_983, 13_539, 11_041],
    [12_846, 13_494, 13_774, 6_564, 6_983, 0, 6_723, 10_157],
    [10_907, 8_272, 18_535, 9_333, 13_539, 6_723, 0, 7_826],
    [15_713, 11_947, 13_357, 16_483, 11_041, 10_157, 7_826, 0],
];

/// The latency and bandwidth between nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Profile {
    /// One building: 0.5 to 1.5 ms, 1 Gbit/s.
    Lan,
    /// One region: 20 to 80 ms, 100 Mbit/s.
    Wan,
    /// Eight cities on six continents: the propagation delay of fiber, 100 Mbit/s.
    World,
    /// A fixed latency in microseconds, with unlimited bandwidth.
    Constant(Micros),
    /// A latency that is drawn from this range for each message, in microseconds.
    Between(Micros, Micros),
}

impl Profile {
    /// The profiles that `--profile` accepts.
    pub const NAMED: [(&'static str, Self); 3] = [
        ("lan", Self::Lan),
        ("wan", Self::Wan),
        ("world", Self::World),
    ];

    /// Describes the profile for users.
    #[must_use]
    pub fn describe(self) -> String {
        match self {
            Self::Lan => "in one building, 0.5 to 1.5 ms apart".to_owned(),
            Self::Wan => "in one region, 20 to 80 ms apart".to_owned(),
            Self::World => format!("in {}", CITIES.join(", ")),
            Self::Constant(us) => format!("{us} µs apart"),
            Self::Between(least, most) => format!("{least} to {most} µs apart"),
        }
    }

    /// Returns the bytes that a node can send in a second; `None` without a limit.
    fn bandwidth(self) -> Option<u64> {
        match self {
            Self::Lan => Some(125_000_000),
            Self::Wan | Self::World => Some(12_500_000),
            Self::Constant(_) | Self::Between(..) => None,
        }
    }

    /// Returns the least and the greatest delay from one node to another.
    fn delays(self, from: u32, to: u32) -> (Micros, Micros) {
        match self {
            Self::Lan => (500, 1_500),
            Self::Wan => (20_000, 80_000),
            Self::World => {
                let place = |node: u32| node as usize % CITIES.len();
                let kilometres = KILOMETRES[place(from)][place(to)];
                let way = 500 + kilometres * 1_000 * DETOUR_PERCENT / 100 / FIBRE_KM_PER_MS;
                (way, way + way / 10)
            }
            Self::Constant(delay) => (delay, delay),
            Self::Between(least, most) => (least, most),
        }
    }
}

/// The state of all links.
pub(crate) struct Links {
    pub(crate) profile: Profile,
    /// The rate of lost and of duplicated messages, per thousand.
    pub(crate) lost: u64,
    pub(crate) repeated: u64,
    /// Whether messages on one link may arrive out of order.
    is_reordered: bool,
    /// Extra latency of a node's links, in both directions.
    pub(crate) slow: HashMap<u32, Micros>,
    /// The partition side of each node. Only nodes on the same side are connected.
    pub(crate) sides: Vec<u8>,
    /// Senders and the receivers that they do not reach.
    pub(crate) cut: BTreeSet<(u32, u32)>,
    /// Nodes that receive no blocks.
    pub(crate) without_blocks: BTreeSet<u32>,
    /// The messages of a member are held back for as long as it leads.
    pub(crate) delays_leaders: bool,
    /// When the last message between two nodes arrives.
    arrivals: HashMap<(u32, u32), Micros>,
    /// When each node's send queue is empty.
    sent: Vec<Micros>,
}

impl Links {
    pub(crate) fn new(profile: Profile, is_reordered: bool, nodes: usize) -> Self {
        Self {
            profile,
            lost: 0,
            repeated: 0,
            is_reordered,
            slow: HashMap::new(),
            sides: vec![0; nodes],
            cut: BTreeSet::new(),
            without_blocks: BTreeSet::new(),
            delays_leaders: false,
            arrivals: HashMap::new(),
            sent: vec![0; nodes],
        }
    }

    pub(crate) fn reaches(&self, from: u32, to: u32) -> bool {
        self.sides[from as usize] == self.sides[to as usize] && !self.cut.contains(&(from, to))
    }

    /// Returns the arrival times of a message sent now: none if it is lost, two if it is
    /// duplicated.
    pub(crate) fn arrivals(
        &mut self,
        now: Micros,
        (from, to): (u32, u32),
        size: u64,
        random: &mut Random,
    ) -> impl Iterator<Item = Micros> + use<> {
        let mut times = [None, None];
        if self.reaches(from, to) {
            let chance = if self.lost + self.repeated > 0 {
                random.below(1_000)
            } else {
                500
            };
            let sent = self.send(now, from, size);
            if chance >= self.lost {
                times[0] = Some(self.arrival(sent, (from, to), random));
            }
            if chance >= 1_000 - self.repeated {
                times[1] = Some(self.arrival(sent, (from, to), random));
            }
        }
        times.into_iter().flatten()
    }

    /// Returns when the last byte leaves a node, which sends one message after the other.
    fn send(&mut self, now: Micros, from: u32, size: u64) -> Micros {
        let Some(bandwidth) = self.profile.bandwidth() else {
            return now;
        };
        let free = &mut self.sent[from as usize];
        *free = now.max(*free) + size * 1_000_000 / bandwidth;
        *free
    }

    fn arrival(&mut self, sent: Micros, (from, to): (u32, u32), random: &mut Random) -> Micros {
        let (least, most) = self.profile.delays(from, to);
        let mut delay = least + random.below(most - least + 1);
        if !self.slow.is_empty() {
            delay += self.slow.get(&from).copied().unwrap_or(0);
            delay += self.slow.get(&to).copied().unwrap_or(0);
        }
        let at = sent + delay;
        if self.is_reordered || least == most {
            return at;
        }
        let last = self.arrivals.entry((from, to)).or_default();
        *last = at.max(*last);
        *last
    }
}

//! How fast the explorer answers.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use reqwest::Client;
use synod_explorer::{ExplorerConfig, Listeners, run};
use synod_script::{Address, Network};
use synod_service::Shutdown;
use tokio::net::TcpListener;

use crate::maker::busiest_script;

/// Requests that are under way at once, and how long each kind is asked.
const CONNECTIONS: usize = 8;
const DURATION: Duration = Duration::from_secs(5);
/// Blocks whose transactions are asked for.
const SAMPLES: usize = 200;

/// Runs the explorer on an index without a node, and prints requests a second, median and 99th percentile of each route.
pub(crate) async fn measure(data: &Path) -> Result<()> {
    let main = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("http://{}", main.local_addr()?);
    // A port on which nobody listens: the explorer shows what it has.
    let nobody = TcpListener::bind("127.0.0.1:0").await?.local_addr()?;
    let config = ExplorerConfig::new(format!("http://{nobody}"), data);
    let shutdown = Shutdown::new();
    let listeners = Listeners {
        main,
        esplora_root: None,
    };
    let explorer = tokio::spawn(run(config, listeners, shutdown.clone()));
    let client = Client::builder()
        .redirect(reqwest::redirect::Policy::none())
        .build()?;
    println!(
        "{:<32} {:>10} {:>9} {:>9}",
        "route", "a second", "p50, ms", "p99, ms"
    );
    for (name, paths) in routes(&client, &url).await? {
        ask(&client, &name, &paths).await?;
    }
    shutdown.begin();
    Ok(explorer.await??)
}

/// What is asked, by its name; each request takes the next address of a list.
async fn routes(client: &Client, url: &str) -> Result<Vec<(String, Vec<String>)>> {
    let text = async |path: String| -> Result<String> {
        let answer = client.get(format!("{url}{path}")).send().await?;
        Ok(answer.error_for_status()?.text().await?)
    };
    let height: usize = text("/api/blocks/tip/height".to_owned()).await?.parse()?;
    let (mut blocks, mut transactions, mut parts) = (Vec::new(), Vec::new(), Vec::new());
    for index in 0..SAMPLES {
        let hash = text(format!("/api/block-height/{}", height * index / SAMPLES)).await?;
        let txid = text(format!("/api/block/{hash}/txid/{}", 1 + index)).await?;
        blocks.push(format!("{url}/api/block/{hash}"));
        transactions.push(format!("{url}/api/tx/{txid}"));
        parts.push(format!("{url}/search?q={}", &txid[..10]));
    }
    let address = Address::from_script(busiest_script().as_bytes()).context("no address")?;
    let address = address.format(Network::Regtest);
    let of_address = |rest: &str| vec![format!("{url}/{rest}")];
    Ok(vec![
        ("tip".to_owned(), of_address("api/blocks/tip/height")),
        ("block".to_owned(), blocks),
        ("transaction".to_owned(), transactions),
        (
            "busiest address".to_owned(),
            of_address(&format!("api/address/{address}")),
        ),
        (
            "its last transactions".to_owned(),
            of_address(&format!("api/address/{address}/txs")),
        ),
        (
            "its page, with unspent outputs".to_owned(),
            of_address(&format!("address/{address}")),
        ),
        ("search by a part of an id".to_owned(), parts),
        (
            "search by a part of an address".to_owned(),
            of_address(&format!("search?q={}", &address[..12])),
        ),
        ("home page".to_owned(), of_address("")),
    ])
}

async fn ask(client: &Client, name: &str, paths: &[String]) -> Result<()> {
    let started = Instant::now();
    let connection = async |first: usize| -> Result<Vec<Duration>> {
        let mut times = Vec::new();
        for path in paths.iter().cycle().skip(first) {
            if started.elapsed() > DURATION {
                break;
            }
            let begin = Instant::now();
            let answer = client.get(path).send().await?;
            let status = answer.status();
            ensure!(
                status.is_success() || status.is_redirection(),
                "{path}: {status}"
            );
            answer.bytes().await?;
            times.push(begin.elapsed());
        }
        Ok(times)
    };
    let asked = try_join_all((0..CONNECTIONS).map(|index| connection(index * 7))).await?;
    let mut times: Vec<Duration> = asked.into_iter().flatten().collect();
    times.sort_unstable();
    let at = |percent: usize| times[(times.len() - 1) * percent / 100].as_secs_f64() * 1000.0;
    let rate = times.len() as f64 / started.elapsed().as_secs_f64();
    println!("{name:<32} {rate:>10.0} {:>9.2} {:>9.2}", at(50), at(99));
    Ok(())
}

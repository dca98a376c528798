//! A node of a network as a task that can be stopped, frozen and started again, on its port and its files.

use anyhow::{Context as _, Result};
use synod_node::chain::ChainHandle;
use synod_node::{NodeConfig, OpenedNode};
use synod_service::Shutdown;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};

use super::node_port::NodePort;

/// What a node shall do.
pub(in crate::up) enum DesiredState {
    /// Run with these peers; one that runs already keeps its own.
    Running { peers: Vec<String> },
    /// Accept nothing new.
    Paused,
    /// End; with `at_once` without waiting for open requests.
    Stopped { at_once: bool },
}

/// Reports that a command has been executed.
pub(in crate::up) type Reply = oneshot::Sender<Result<()>>;

/// Runs one node as long as the network runs.
pub(in crate::up) struct NodeTask {
    pub(in crate::up) config: NodeConfig,
    pub(in crate::up) port: NodePort,
    pub(in crate::up) orders: mpsc::Receiver<(DesiredState, Reply)>,
    /// Ends the task.
    pub(in crate::up) stop: Shutdown,
}

impl NodeTask {
    /// Runs the node, and waits while it is stopped.
    ///
    /// # Errors
    /// The node failed.
    pub(in crate::up) async fn run(mut self, opened: OpenedNode) -> Result<()> {
        let mut next = Some((opened, self.port.listen().await?));
        while let Some((opened, listener)) = next {
            let Some(reply) = self.serve(opened, listener).await? else {
                return Ok(());
            };
            self.port.close().await;
            // The caller may have stopped waiting.
            let _ = reply.send(Ok(()));
            next = self.wait_for_start().await;
        }
        Ok(())
    }

    /// Runs the node until a command stops it, and returns that command's reply channel; `None` if it ended otherwise.
    async fn serve(&mut self, opened: OpenedNode, listener: TcpListener) -> Result<Option<Reply>> {
        let stop = self.stop.child();
        let chain = opened.chain().clone();
        let config = self.config.clone();
        let mut node = tokio::spawn(synod_node::run(config, opened, listener, stop.clone()));
        let mut pause = None;
        loop {
            let order = tokio::select! {
                ended = &mut node => return ended?.map(|()| None),
                () = self.stop.stopping(), if pause.is_some() => {
                    pause = None;
                    continue;
                }
                Some(order) = self.orders.recv() => order,
            };
            let done = match order {
                (DesiredState::Stopped { at_once }, reply) => {
                    drop((pause, chain));
                    if at_once {
                        stop.force();
                    } else {
                        stop.begin();
                    }
                    node.await??;
                    return Ok(Some(reply));
                }
                (DesiredState::Paused, reply) => {
                    if pause.is_none() {
                        pause = Pause::begin(&chain).await;
                    }
                    (pause.is_some(), reply)
                }
                (DesiredState::Running { .. }, reply) => {
                    pause = None;
                    (true, reply)
                }
            };
            let (is_done, reply) = done;
            let result = is_done.then_some(()).context("the node does not respond");
            let _ = reply.send(result);
        }
    }

    /// Waits until the stopped node is started again; `None` when the network ends.
    async fn wait_for_start(&mut self) -> Option<(OpenedNode, TcpListener)> {
        loop {
            let (wanted, reply) = tokio::select! {
                () = self.stop.stopping() => return None,
                order = self.orders.recv() => order?,
            };
            let result = match wanted {
                DesiredState::Running { peers } => {
                    self.config.peer = peers;
                    self.open().await
                }
                DesiredState::Stopped { .. } => {
                    let _ = reply.send(Ok(()));
                    continue;
                }
                DesiredState::Paused => Err(anyhow::anyhow!("a stopped node cannot be paused")),
            };
            match result {
                Ok(opened) => {
                    let _ = reply.send(Ok(()));
                    return Some(opened);
                }
                Err(error) => {
                    let _ = reply.send(Err(error));
                }
            }
        }
    }

    async fn open(&self) -> Result<(OpenedNode, TcpListener)> {
        let listener = self.port.listen().await?;
        match synod_node::open(&self.config).await {
            Ok(opened) => Ok((opened, listener)),
            Err(error) => {
                drop(listener);
                self.port.close().await;
                Err(error)
            }
        }
    }
}

/// Pauses the chain thread of a node until this value is dropped.
struct Pause {
    _release: std::sync::mpsc::Sender<()>,
}

impl Pause {
    /// Waits until the thread is paused; `None` if it has ended.
    async fn begin(chain: &ChainHandle) -> Option<Self> {
        let (release, released) = std::sync::mpsc::channel::<()>();
        let (begun, has_begun) = oneshot::channel();
        let chain = chain.clone();
        tokio::spawn(async move {
            let stand_still = move |_: &mut _, _| {
                let _ = begun.send(());
                // It ends with an error, when the sender is dropped.
                let _ = released.recv();
                Ok(())
            };
            let _ = chain.query(stand_still).await;
        });
        has_begun.await.ok()?;
        Some(Self { _release: release })
    }
}

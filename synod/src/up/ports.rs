//! The ports of a network.

pub(super) mod listeners;
pub(super) mod port_holder;

use std::path::Path;

use anyhow::Result;
use synod_api::endpoints::{AllEndpoints, TokenEndpoint};
use synod_explorer::Operator;

use self::listeners::{Listeners, bind_compat, bind_control, url};
use super::network::Network;
use super::options::args::UpArgs;
use super::options::given_secrets::GivenSecrets;
use super::servers::ServerPorts;
use super::services::interfaces::Interfaces;
use super::shared_port::SharedPort;
use crate::data_dir::token;

/// All ports of a network, and the credentials for its control API.
pub(super) struct BoundPorts {
    pub(super) servers: ServerPorts,
    pub(super) control_endpoint: TokenEndpoint,
    /// Lets a browser use the control API.
    pub(super) operator: Operator,
    pub(super) nigiri_url: Option<String>,
    pub(super) listeners: Listeners,
    pub(super) interfaces: Interfaces,
}

impl BoundPorts {
    /// Binds them, and stores the network's token. `last` holds the endpoints of the previous run.
    ///
    /// # Errors
    /// A port is taken, or the token's file cannot be used.
    pub(super) async fn bind(
        args: &UpArgs,
        data: &Path,
        network: &Network,
        last: Option<&AllEndpoints>,
        given: &GivenSecrets,
    ) -> Result<Self> {
        let last_interfaces = last.map(|it| it.compat.clone()).unwrap_or_default();
        let last = last.map(|it| &it.services);
        let control = bind_control(args.ports(), last).await?;
        let nigiri = bind_compat(args.compat, args.ports(), last).await?;
        let nigiri_url = nigiri.as_ref().map(url).transpose()?;
        if let Some(token) = &given.token {
            token::replace(data, token)?;
        }
        let token = token::of_network(data)?;
        let control_endpoint = TokenEndpoint {
            url: url(&control)?,
            token: token.reveal().to_owned(),
        };
        let operator = Operator::new(&control_endpoint.url, token.reveal(), &network.faucet_seed)?;
        let listeners = Listeners::bind(args, network, last).await?;
        let password = given.rpc_password.as_deref();
        let mut interfaces =
            Interfaces::bind(args, &last_interfaces, &control_endpoint, password).await?;
        // Last, so that its error is the one reported if it asks for a port of another service.
        let shared = SharedPort::bind(args).await?;
        interfaces.endpoints.shared_url = shared.as_ref().map(SharedPort::url);
        Ok(Self {
            servers: ServerPorts {
                control,
                token,
                nigiri,
                shared,
            },
            control_endpoint,
            operator,
            nigiri_url,
            listeners,
            interfaces,
        })
    }
}

//! Checks of a whole network: compatibility with third-party clients, and scenarios.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

/// Which third-party wallets and libraries work with an Esplora API: `GET /control/v1/doctor`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClientsReport {
    /// The API's base URL.
    pub api: String,
    /// The network that its block 0 belongs to, such as `regtest`.
    pub network: String,
    /// The height of its tip.
    pub height: u32,
    /// Each client that is known.
    pub clients: Vec<ClientVerdict>,
}

/// Whether one client works.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClientVerdict {
    /// Its name, such as `BDK`.
    pub name: String,
    /// Whether all its requests get the expected responses.
    pub works: bool,
    /// The checks that failed.
    pub reasons: Vec<String>,
}

/// Steps to run on a live network: `POST /control/v1/scenario`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(examples(json!({"steps": [{"run": "mine 2"}]})))]
pub struct RunScenario {
    /// The name of the test suite in the report.
    #[serde(default)]
    pub name: Option<String>,
    /// The steps, in their order.
    #[schema(min_items = 1)]
    pub steps: Vec<ScenarioStep>,
}

/// A command, and its expected result.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ScenarioStep {
    /// The step's name; by default the command itself.
    #[serde(default)]
    pub name: Option<String>,
    /// A command of `synod`, without the program's name; `{payment.txid}` is a value of an earlier result.
    #[schema(example = "mine 2")]
    pub run: String,
    /// Stores its result under this name.
    #[serde(default)]
    pub save: Option<String>,
    /// Fields of its result, as `--json` shows them.
    #[serde(default)]
    #[schema(value_type = Object)]
    pub expect: Map<String, Value>,
    /// The error code that the command must fail with.
    #[serde(default)]
    pub fails: Option<String>,
}

/// The result of a scenario.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ScenarioReport {
    /// Whether all steps passed.
    pub ok: bool,
    /// The steps that ran; the scenario stops at the first failure.
    pub steps: Vec<StepReport>,
    /// The same as JUnit XML, which CI servers read.
    pub junit: String,
}

/// The result of a step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct StepReport {
    /// Its name.
    pub name: String,
    /// Whether it passed.
    pub ok: bool,
    /// How long it took.
    pub seconds: f64,
    /// Its result, as `--json` shows it.
    pub answer: Value,
    /// Why it failed.
    pub fault: Option<String>,
}

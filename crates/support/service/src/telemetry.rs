//! OpenTelemetry tracing: one span per request, exported if the standard variables name a collector.

use std::time::Duration;

use axum::http::{HeaderMap, Method, StatusCode};
use opentelemetry::propagation::{Extractor, TextMapPropagator as _};
use opentelemetry::trace::{Span as _, SpanKind, Status, Tracer as _, TracerProvider as _};
use opentelemetry::{Context, KeyValue};
use opentelemetry_otlp::{SpanExporter, WithHttpConfig as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{SdkTracer, SdkTracerProvider, Span};

use crate::RequestId;

/// The variables that name a collector; the exporter reads them, and the other `OTEL_` ones, by itself.
const ENDPOINT_VARIABLES: [&str; 2] = [
    "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT",
    "OTEL_EXPORTER_OTLP_ENDPOINT",
];

/// The tracer of one service. What is not sent yet goes out when the last clone is dropped.
#[derive(Clone)]
pub(crate) struct Telemetry(SdkTracer);

impl Telemetry {
    /// Starts to trace the service whose OpenAPI document has this title; `None` where no collector is named.
    pub(crate) fn from_environment(title: &str) -> Option<Self> {
        let endpoint = ENDPOINT_VARIABLES.into_iter().find_map(variable)?;
        if variable("OTEL_SDK_DISABLED").is_some_and(|it| it.eq_ignore_ascii_case("true")) {
            return None;
        }
        let protocol = variable("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL")
            .or_else(|| variable("OTEL_EXPORTER_OTLP_PROTOCOL"));
        let is_http = endpoint.starts_with("http://") || endpoint.starts_with("https://");
        if !is_http || protocol.is_some_and(|it| it != "http/protobuf") {
            tracing::error!(
                "tracing is disabled: the collector needs an http:// or https:// address and the protocol http/protobuf"
            );
            return None;
        }
        let Some(client) = collector_client(&endpoint) else {
            tracing::error!(
                "tracing is disabled: cannot create a client for the collector's address"
            );
            return None;
        };
        let exporter = SpanExporter::builder()
            .with_http()
            .with_http_client(client)
            .build();
        let exporter = exporter.inspect_err(|error| tracing::error!(%error, "tracing is disabled"));
        let name = variable("OTEL_SERVICE_NAME").unwrap_or_else(|| service_name(title));
        let provider = SdkTracerProvider::builder()
            .with_resource(Resource::builder().with_service_name(name).build())
            .with_batch_exporter(exporter.ok()?)
            .build();
        Some(Self(provider.tracer("synod")))
    }

    /// Begins the span of a request, below the one that its headers name.
    pub(crate) fn begin(
        &self,
        (method, route): (&Method, &str),
        headers: &HeaderMap,
        id: &RequestId,
    ) -> RequestSpan {
        let parent =
            TraceContextPropagator::new().extract_with_context(&Context::new(), &Headers(headers));
        // Security: the route, not the path, which names wallets and addresses.
        let attributes = [
            KeyValue::new("http.request.method", method.to_string()),
            KeyValue::new("http.route", route.to_owned()),
            KeyValue::new("synod.request.id", id.as_str().to_owned()),
        ];
        let span = self.0.span_builder(format!("{method} {route}"));
        let span = span.with_kind(SpanKind::Server).with_attributes(attributes);
        RequestSpan(span.start_with_context(&self.0, &parent))
    }
}

/// Returns a client with the proxy that the environment names for the collector.
fn collector_client(endpoint: &str) -> Option<reqwest::blocking::Client> {
    let url = reqwest::Url::parse(endpoint).ok()?;
    let builder = synod_api::client::http_builder_for(&url)
        .inspect_err(|error| tracing::error!(%error, "invalid proxy for the trace collector"))
        .ok()?;
    let timeout = [
        "OTEL_EXPORTER_OTLP_TRACES_TIMEOUT",
        "OTEL_EXPORTER_OTLP_TIMEOUT",
    ]
    .into_iter()
    .find_map(|name| variable(name)?.parse().ok())
    .map_or(
        opentelemetry_otlp::OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT,
        Duration::from_millis,
    );
    // A blocking client cannot be built on a thread of the runtime.
    let build = move || {
        reqwest::blocking::ClientBuilder::from(builder)
            .timeout(timeout)
            .build()
    };
    std::thread::spawn(build).join().ok()?.ok()
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|it| !it.is_empty())
}

/// Turns `Synod wallet service` into `synod-wallet`.
fn service_name(title: &str) -> String {
    let words: Vec<&str> = title.split(' ').take(2).collect();
    words.join("-").to_lowercase()
}

/// The span of a request; one that is dropped ends without a status.
pub(crate) struct RequestSpan(Span);

impl RequestSpan {
    /// Returns the value of `traceparent` for the requests that are made for this one.
    pub(crate) fn as_parent(&self) -> String {
        let own = self.0.span_context();
        let (trace, span, flags) = (own.trace_id(), own.span_id(), own.trace_flags());
        format!("00-{trace}-{span}-{flags:02x}")
    }

    /// Ends the span when the response headers are ready.
    pub(crate) fn end(mut self, status: StatusCode) {
        let code = i64::from(status.as_u16());
        self.0
            .set_attribute(KeyValue::new("http.response.status_code", code));
        if status.is_server_error() {
            self.0.set_status(Status::error(status.to_string()));
        }
        self.0.end();
    }
}

struct Headers<'a>(&'a HeaderMap);

impl Extractor for Headers<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.to_str().ok()
    }

    fn keys(&self) -> Vec<&str> {
        self.0.keys().map(axum::http::HeaderName::as_str).collect()
    }
}

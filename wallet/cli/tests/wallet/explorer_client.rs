//! How the wallet reaches its explorer: redirects and proxies.

use crate::{
    hot_program::HotProgram, mock_explorer::MockExplorer, paying::txid, support::ELSEWHERE,
};

#[test]
fn a_payment_follows_a_redirect_and_a_redirect_loop_ends() {
    let (program, old) = (HotProgram::funded(&[500_000]), MockExplorer::start());
    old.chain().moved_to = Some(program.mock.url().to_owned());
    let to = format!("{ELSEWHERE}:50000");
    let paid = program.ok(&["send", "--to", &to, "--explorer", old.url()]);
    assert_eq!(program.mock.chain().posted, [txid(&paid)]);
    old.chain().moved_to = Some(old.url().to_owned());
    let code = program.fails(&["sync", "--explorer", old.url()], 7);
    assert_eq!(code, "explorer-unreachable");
}

#[test]
fn a_local_explorer_is_not_reached_through_the_proxy_of_the_environment() {
    let (program, proxy) = (HotProgram::funded(&[500_000]), MockExplorer::start());
    proxy.chain().broken = Some(502);
    let mut command = program.command(&["balance"]);
    command.env("http_proxy", proxy.url().trim_end_matches("/api"));
    assert_eq!(synod_wallet_testing::ok(command)["total_sat"], 500_000);
}

#[test]
fn a_broadcast_that_loses_its_connection_is_resent_and_a_refusal_is_then_undecided() {
    let program = HotProgram::funded(&[500_000]);
    let send = ["send", "--to", &format!("{ELSEWHERE}:50000"), "--yes"];
    program.mock.chain().drops_next_broadcast = true;
    let paid = program.ok(&send);
    assert_eq!(program.mock.chain().posted, [txid(&paid)]);
    program.mock.chain().drops_next_broadcast = true;
    program.mock.chain().rejects = Some("mempool full");
    program.command(&send).assert().code(11);
}

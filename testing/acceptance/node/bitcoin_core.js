// Drives a JSON-RPC service with the npm client `bitcoin-core`, and prints what it returned.
// Reads {host, username, password, address} from standard input.
import { readFileSync } from "node:fs";
import Client from "bitcoin-core";

const { address, ...login } = JSON.parse(readFileSync(0, "utf8"));
const client = new Client({ ...login, version: "28.1.0" });

const [hash] = await client.generateToAddress(1, address);
const named = await client.getBlock({ blockhash: hash, verbosity: 2 });
const [count, unknown] = await client.command([
  { method: "getblockcount" },
  { method: "getrawtransaction", parameters: ["11".repeat(32)] },
]);
const outOfRange = await client.getBlockHash(count + 1).catch((error) => error.code);
const refused = await new Client({ ...login, password: "wrong" }).getBlockCount().catch((error) => error.code);
const payout = named.tx[0].vout[0].scriptPubKey.address;
console.log(JSON.stringify({ hash, height: named.height, payout, count, unknown: unknown.code, outOfRange, refused }));

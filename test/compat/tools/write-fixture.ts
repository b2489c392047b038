/**
 * Writes the fixture of the current format: two devices, their relay's folder and a receipt. Run it before a release
 * that has a new format, and never again for that format.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { accessToLedger } from "../../../cli/loading/ledger-keys.ts";
import { accepted } from "../../../dsl/index.ts";
import * as agent from "../../../hosts/device/index.ts";
import * as server from "../../../hosts/relay/server.ts";
import { FORMAT } from "../../../runtime/format.ts";
import * as runtime from "../../../runtime/index.ts";
import { factEvent } from "../../../runtime/membership/propose.ts";
import * as node from "../../../runtime/node.ts";
import { pack } from "./archive.ts";
import type { Expected } from "./archive.ts";

const folder = mkdtempSync(join(tmpdir(), "aura-fixture-"));
const relay = await server.startRelay({
  host: "127.0.0.1",
  port: 0,
  folder: join(folder, "relay"),
});
const time = runtime.wallClock({ epochMs: 1000 });
const yes = (): typeof accepted => accepted;
const common = {
  time,
  policy: { change: () => true, reshare: yes, derive: yes, sign: yes },
  onError: console.error,
};
const passphrase = "fixture only: caf\u00E9";
const laptopOptions = { ...common, folder: join(folder, "laptop") };
const phoneOptions = { ...common, folder: join(folder, "phone"), passphrase };

await agent.createAccount(laptopOptions, "laptop", relay.url);
const laptop = await agent.Home.open(laptopOptions);
await agent.joinAccount(phoneOptions, "phone", (await laptop.invite()).code, time);
const phone = await agent.Home.open(phoneOptions);

const { account } = laptop;
const { ledger, device } = account.agent;
const members = ["laptop", "phone"];
await account.agent.whenSealable(members);
for (const keyset of ["dkd", "sig"]) await account.makeKey(keyset, { members, threshold: 2 });
const request = { application: "mail", context: "ada@example.org" };
const derived = await account.derive(request, members);
const signed = await account.sign({
  purpose: "fixture",
  message: Uint8Array.of(1),
  until: new Date((time.epoch() + 600) * 1000),
});
// The devices post to the relay once a second.
await sleep(3000);
const session = ledger.state.sessions().find(({ protocol }) => protocol === "dkd");
writeFileSync(
  join(folder, "receipt.json"),
  JSON.stringify(runtime.makeReceipt(ledger, session?.id ?? "")),
);
await phone.close();
const mailed = factEvent(
  ledger,
  device,
  "ReleaseOperationLock",
  { operation: "fixture", token: 1 },
  time.epoch(),
);
ledger.append(mailed.bytes);
await sleep(3000);
await laptop.close();
await relay.close();

process.env["AURA_PASSPHRASE"] = passphrase;
const ledgers = members.map((id) => {
  const path = join(folder, id, "ledger");
  const keys = id === "phone" ? accessToLedger(path).keys : undefined;
  const { events, stateHash } = node.inspectLedger(path, undefined, keys);
  return [id, { events, stateHash }] as const;
});
const expected: Expected = {
  epoch: time.epoch(),
  passphrase,
  relayPath: new URL(relay.url).pathname,
  ledgers: Object.fromEntries(ledgers),
  request,
  derivedKey: runtime.toHex(derived.secretKey),
  signingKey: runtime.toHex(signed.publicKey),
  mailed: mailed.hash,
};
writeFileSync(join(folder, "expected.json"), JSON.stringify(expected));
pack(folder, `test/compat/fixtures/format-${FORMAT}.json.br`);
rmSync(folder, { recursive: true });
// Automerge's timers would keep the process alive.
process.exit(0);

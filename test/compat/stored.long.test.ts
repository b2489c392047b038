/** What each release stored still opens, and the account still works. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { Home } from "../../hosts/device/index.ts";
import { RelaySocket } from "../../hosts/device/transport/automerge/relay-socket.ts";
import { startRelay } from "../../hosts/relay/server.ts";
import { accessToLedger } from "../../cli/loading/ledger-keys.ts";
import { accepted } from "../../dsl/index.ts";
import { outdatedAmong } from "../../runtime/ledger/format-support.ts";
import { FORMAT } from "../../runtime/format.ts";
import { checkReceipt, toHex, wallClock } from "../../runtime/index.ts";
import type { TimeSource } from "../../runtime/index.ts";
import { inspectLedger } from "../../runtime/node.ts";
import { unpacked } from "./fixture.ts";
import type { Expected } from "./tools/archive.ts";

const formats = Array.from({ length: FORMAT }, (_, index) => index + 1);
const yes = (): typeof accepted => accepted;
const policy = { change: () => true, reshare: yes, derive: yes, sign: yes };

function clockAt(epoch: number): TimeSource {
  const wall = wallClock({ epochMs: 1000 });
  const shift = wall.epoch() - epoch;
  return { epoch: () => wall.epoch() - shift, at: (due, ...rest) => wall.at(due + shift, ...rest) };
}

it.each(formats)("format %i opens whole, derives, signs and votes", async (format) => {
  const folder = unpacked(format);
  const expected: Expected = JSON.parse(readFileSync(join(folder, "expected.json"), "utf8"));
  const both = ["laptop", "phone"];
  vi.stubEnv("AURA_PASSPHRASE", expected.passphrase);
  const phoneKeys = format === 1 ? undefined : accessToLedger(join(folder, "phone", "ledger")).keys;
  vi.unstubAllEnvs();
  for (const id of both)
    expect(
      inspectLedger(join(folder, id, "ledger"), undefined, id === "phone" ? phoneKeys : undefined),
    ).toMatchObject({
      ...expected.ledgers[id],
      problems: [],
      lost: 0,
    });
  expect(checkReceipt(readFileSync(join(folder, "receipt.json"), "utf8")).outcome.status).toBe(
    "completed",
  );

  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: join(folder, "relay") });
  onTestFinished(relay.close);
  expect(new URL(relay.url).pathname).toBe(expected.relayPath);
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const time = clockAt(expected.epoch + 60);
  // The stored address has the port of another day.
  const address =
    format === 1
      ? { relayAdapter: () => new RelaySocket(relay.url, onError) }
      : { relay: relay.url };
  const common = { time, policy, onError, ...address };

  const phone = await Home.open({
    ...common,
    folder: join(folder, "phone"),
    passphrase: expected.passphrase,
  });
  onTestFinished(() => phone.close());
  const { account } = phone;
  await expect.poll(() => account.agent.ledger.get(expected.mailed)).toBeDefined();
  const laptop = await Home.open({ ...common, folder: join(folder, "laptop") });
  onTestFinished(() => laptop.close());
  await expect.poll(() => phone.network.connected).toEqual(["laptop"]);
  await expect.poll(() => outdatedAmong(account.agent.ledger, both)).toEqual([]);

  expect(toHex((await account.derive(expected.request, both)).secretKey)).toBe(expected.derivedKey);
  const signed = await account.sign({
    purpose: "later",
    message: Uint8Array.of(2),
    until: new Date((time.epoch() + 600) * 1000),
  });
  expect(toHex(signed.publicKey)).toBe(expected.signingKey);
  await account.makeKey("later", { members: both, threshold: 2 });
  expect(account.constitution.keys.map(({ keyset }) => keyset)).toContain("later");
  // Programs of format 1 inspect a ledger without a key, so it is encrypted only on request.
  const inspect = (): unknown => inspectLedger(join(folder, "phone", "ledger"));
  if (format === 1) expect(inspect()).toMatchObject({ problems: [] });
  await phone.setPassphrase(expected.passphrase);
  expect(inspect).toThrow("is encrypted");
  expect(errors).toEqual([]);
});

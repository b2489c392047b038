/** A device loses power at each disk write of a built-in protocol, whose peers' events it syncs late. */
import { describe, expect, it } from "vitest";
import { ProtocolError } from "../../../../dsl/index.ts";
import * as dkd from "../../../../protocols/dkd/checks.ts";
import { batches } from "../../../../runtime/ledger/sync/batches.ts";
import { pureChecks } from "../../../../runtime/session/journal/verdicts.ts";
import { sampled } from "../../../seed.ts";
import { LOGIN, MAIL, Scene, of } from "../account/scene.ts";
import { LogWatch } from "./log-watch.ts";

const DEVICES = ["a", "b", "c"];

type Call = (w: Scene, number: number) => Promise<unknown>;

const CALLS = {
  derivation: (w) => w.home("a").derive(MAIL, { devices: DEVICES }),
  signature: (w) => w.home("a").sign(LOGIN, { devices: ["a", "b"] }),
  "key generation": (w, number) => w.home("a").makeKey(`key-${number}`, of(2, ...DEVICES)),
} satisfies Record<string, Call>;

async function account(): Promise<Scene> {
  const w = await Scene.create(DEVICES);
  for (const key of ["dkd", "sig"]) await w.run(w.home("a").makeKey(key, of(2, ...DEVICES)));
  await w.settle();
  return w;
}

async function countWrites(w: Scene, name: string, call: Call): Promise<number> {
  let writes = 0;
  w.device(name).onWrite = () => void (writes += 1);
  await w.run(call(w, -1));
  await w.settle();
  return writes;
}

/**
 * Cuts the power at a write, and checks that the disk has every event that the device held at its
 * last message, write or result. Returns the call's result or error.
 */
async function cutAt(w: Scene, name: string, call: Call, write: number): Promise<unknown> {
  const device = w.device(name);
  const watch = new LogWatch(device);
  const held: string[] = [];
  let reliedOn = 0;
  w.home(name).account.agent.ledger.subscribe(({ hash }) => held.push(hash));
  watch.onOutput = () => void (reliedOn = held.length);
  w.crash(name, write);
  const outcome = call(w, write).then(
    (result) => (name === "a" && device.home !== undefined && watch.onOutput(), result),
    (error: unknown) => error,
  );
  if (!(await w.within(() => device.home === undefined, 15))) w.crash(name);
  expect(watch.violations).toEqual([]);
  const due = held.slice(0, reliedOn);
  w.offline(name);
  const { ledger } = (await w.open(name)).account.agent;
  expect(
    due.filter((hash) => ledger.lacks?.(hash) !== false),
    `write ${write}`,
  ).toEqual([]);
  w.online(name);
  await w.pass(600);
  return w.run(outcome);
}

/** No device has forked its chain of events, and all have the same state. */
function expectAgreement(w: Scene): void {
  const ledgers = DEVICES.map((name) => w.home(name).account.agent.ledger);
  for (const ledger of ledgers) {
    expect(ledger.state.hash()).toEqual(ledgers[0]?.state.hash());
    for (const name of DEVICES) expect(ledger.ends(name)).toHaveLength(1);
  }
}

describe.each(Object.entries<Call>(CALLS))("a %s", (_, call) => {
  it.each(["a", "b"])(
    "rests on no event that %s loses with its power",
    async (name) => {
      const length = await countWrites(await account(), name, call);
      const writes = sampled(
        3,
        Array.from({ length }, (_none, at) => at),
      );
      // An account has at most 16 keys.
      for (const some of batches(writes, 6)) {
        const w = await account();
        const key = await w.run(CALLS.derivation(w));
        await w.settle();
        for (const write of some) {
          const outcome = await cutAt(w, name, call, write);
          if (outcome instanceof ProtocolError) expect(outcome.blamed).toEqual([]);
          else if (call === CALLS.derivation) expect(outcome).toEqual(key);
          else expect(outcome).not.toBeInstanceOf(Error);
          expectAgreement(w);
        }
        await w.run(call(w, -2));
        expect(await w.run(CALLS.derivation(w))).toEqual(key);
      }
    },
    1_800_000,
  );
});

it.each([
  ["this release", []],
  ["0.4.0, with verdicts", [dkd.describesInput, dkd.usesShare, dkd.agreesOnKey]],
])("a derivation resumes from a journal of %s", async (_, journalled) => {
  const w = await account();
  const key = await w.run(CALLS.derivation(w));
  await w.settle();
  const device = w.device("b");
  let hasJournal = false;
  device.onWrite = (_operation, path) => void (hasJournal ||= path.includes("-journal-"));
  // The participant has judged the request and waits for its user, without whom there is no quorum.
  device.policy = { derive: () => new Promise(() => undefined) };
  for (const check of journalled) pureChecks.delete(check);
  const asked = device.questions.length;
  const derived = w.home("a").derive(MAIL, { devices: ["a", "b"] });
  try {
    await w.until(() => device.questions.length > asked);
  } finally {
    for (const check of journalled) pureChecks.add(check);
  }
  expect(hasJournal).toBe(true);
  w.crash("b");
  device.policy = {};
  await w.open("b");
  expect(await w.run(derived)).toEqual(key);
});

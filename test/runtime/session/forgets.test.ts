/** What a device draws for a session: there as long as it takes part, and gone for good when that has ended. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { KeyStore } from "../../../hosts/device/index.ts";
import type { ActionContext } from "../../../dsl/model/action.ts";
import { DeviceAgent, deviceOf, drawDeviceSecrets, toHex } from "../../../runtime/index.ts";
import type { Session } from "../../../runtime/index.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { hear, protocolOf, say, scriptOf } from "../scripts.ts";
import { errorOf, pass, stageOf } from "../stage.ts";
import type { Stage } from "../stage.ts";

let folder = "";
let stage: Stage;
let drawn: string[];
let starts = 0;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "aura-forgets-"));
  [stage, drawn] = [stageOf(2), []];
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** Alice as she starts: nothing is there of before but her keys, and what is on her disk. */
function alice(): DeviceAgent {
  const store = new KeyStore({ folder, random: seededEntropy("store", String((starts += 1))) });
  const secrets = drawDeviceSecrets(seededEntropy("stage", "alice"));
  const device = deviceOf("alice", secrets, store.erasable);
  return new DeviceAgent({ device, ledger: stage.ledger("alice"), time: stage.clock });
}

/** The process of before is gone, and what it was about to do never comes about. */
function restart(): void {
  const before = stage.ledger("alice");
  stage = stageOf(2);
  for (const session of before.sessions()) {
    for (const { bytes } of before.events({ session })) stage.ledger("alice").append(bytes);
  }
}

const draw = ({ entropy }: ActionContext<unknown, unknown>) => {
  const text = toHex(entropy("key")(32));
  drawn.push(text);
  return { text };
};

const scripts = {
  dealer: {
    ...scriptOf("dealer", say("Deal", draw), hear("Answer", "player"), say("Close", draw)),
    rerun: true,
  },
  player: scriptOf("player", hear("Deal", "dealer"), say("Answer", "yes"), hear("Close", "dealer")),
};
const dealing = protocolOf(scripts);
const participants = { dealer: "alice", player: "bob" };

const begin = (save?: (result: { readonly text: string }) => Promise<void>) => {
  const run = alice().start(dealing, { participants, ...(save === undefined ? {} : { save }) });
  run.result.catch(() => undefined);
  return run;
};
const answer = (session: Session) =>
  stage.play({ script: scripts.player, scripts, session, device: "bob" });
const isKept = () => readdirSync(folder).some((file) => file.startsWith("session-"));

/** Joins the session again, whether it is over or not. */
const rejoin = (session: Session, save?: (result: { readonly text: string }) => void) => {
  const from = "alice";
  const invitation = {
    protocol: dealing,
    from,
    roles: ["dealer"],
    session: { ...session, participants, params: {} },
  };
  return alice().join(invitation, save === undefined ? {} : { save }).result;
};

it("is the same when the device starts again in the midst of the session", async () => {
  const { session } = begin();
  await pass(stage, 1);
  expect(isKept()).toBe(true);
  restart();
  const result = rejoin(session);
  void answer(session);
  expect(await result).toEqual({ text: drawn[0] });
  expect(drawn.length).toBeGreaterThan(2);
  expect(new Set(drawn).size).toBe(1);
  const slots = stage
    .ledger("alice")
    .events({ session: session.id, authors: ["alice"], step: "Deal" });
  expect(slots).toHaveLength(1);
  expect(isKept()).toBe(false);
});

it("is not given back by all that the device has when the session is over, and the ledger", async () => {
  const { session, result } = begin();
  void answer(session);
  await result;
  expect(isKept()).toBe(false);
  restart();
  drawn = [];
  await expect(rejoin(session)).rejects.toMatchObject({ code: "InvalidState" });
  expect(drawn).toEqual([]);
});

it("is not given back where the session was given up", async () => {
  const run = begin();
  await pass(stage, 1);
  run.cancel("no time");
  await expect(run.result).rejects.toMatchObject({ code: "Aborted" });
  expect(isKept()).toBe(false);
});

it("stays until the result is saved, which comes again after a crash", async () => {
  const saved: string[] = [];
  const { session } = begin(({ text }) => {
    saved.push(text);
    return new Promise(() => undefined);
  });
  void answer(session);
  await pass(stage, 1);
  expect(saved).toHaveLength(1);
  expect(isKept()).toBe(true);
  restart();
  await rejoin(session, ({ text }) => void saved.push(text));
  expect(saved).toEqual([saved[0], saved[0]]);
  expect(isKept()).toBe(false);
});

it("stays where the result cannot be saved, and the caller hears of it", async () => {
  const { session, result } = begin(() => Promise.reject(new Error("the disk is full")));
  void answer(session);
  await expect(result).rejects.toThrow("the disk is full");
  expect(isKept()).toBe(true);
  restart();
  expect(await rejoin(session)).toEqual({ text: drawn[0] });
});

it("is not drawn anew by a device that had it in memory only, and that has said something from it", async () => {
  const { session } = begin();
  await pass(stage, 1);
  rmSync(folder, { recursive: true });
  restart();
  const bob = answer(session);
  await expect(rejoin(session)).rejects.toMatchObject({ code: "InvalidState", blamed: [] });
  expect(errorOf(await bob)).toMatchObject({ code: "Aborted", blamed: [] });
});

it("goes when the device starts again, where the others have given the session up meanwhile", async () => {
  begin();
  await pass(stage, 1);
  restart();
  const bob = new DeviceAgent({
    device: stage.device("bob"),
    ledger: stage.ledger("bob"),
    time: stage.clock,
  });
  const [invitation] = bob.invitations(dealing).now();
  if (invitation === undefined) throw new Error("bob is not invited");
  bob.decline(invitation);
  await stage.settle();
  expect(isKept()).toBe(true);
  await alice().offerSealingKey();
  expect(isKept()).toBe(false);
});

it("goes when the device starts again, where the power went between its last word and the erasing", async () => {
  const { device, ledger, time } = alice();
  const erasable = { ...device.erasable, erase: () => undefined };
  const dying = new DeviceAgent({ device: { ...device, erasable }, ledger, time });
  const { session, result } = dying.start(dealing, { participants });
  await Promise.all([result, answer(session)]);
  restart();
  expect(isKept()).toBe(true);
  await alice().offerSealingKey();
  expect(isKept()).toBe(false);
});

/** What a device is sealed to: a key for each session, and nothing opens what was sealed when that is over. */
import { beforeEach, expect, it } from "vitest";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { labelled } from "../../../runtime/crypto/hash.ts";
import { open } from "../../../runtime/crypto/hpke.ts";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { DeviceAgent, toHex } from "../../../runtime/index.ts";
import type { Session } from "../../../runtime/index.ts";
import { offeredBy } from "../../../runtime/session/sealing/offers.ts";
import { Said, hear, protocolOf, say, scriptOf, sessionOf } from "../scripts.ts";
import { errorOf, found, pass, stageOf, untilOver } from "../stage.ts";
import type { Stage } from "../stage.ts";

const text = "the treasure is under the oak";
const tell: ScriptNode = {
  instruction: "WriteToLedger",
  label: "Secret",
  event: Said,
  payload: () => ({ text }),
  sealedTo: "friend",
};
const told: ScriptNode = {
  instruction: "AwaitEvent",
  label: "Secret",
  from: "teller",
  event: Said,
  within: 30,
  sealed: true,
};
const scripts = {
  teller: scriptOf("teller", tell, hear("Thanks", "friend")),
  friend: scriptOf("friend", told, say("Thanks", "!")),
};
const telling = protocolOf(scripts);
const participants = { teller: "alice", friend: "bob" };

let stage: Stage;
/** What bob has in mind, and all that he ever had. */
let mind: Map<string, Uint8Array>;
let past: Uint8Array[];
/** Names of what he was told to forget. */
let erased: string[];

beforeEach(() => {
  stage = stageOf(3);
  [mind, past, erased] = [new Map(), [], []];
});

const memory = {
  load: (name: string) => mind.get(name),
  save: (name: string, secret: Uint8Array) => {
    mind.set(name, secret);
    past.push(secret);
  },
  erase: (name: string) => {
    mind.delete(name);
    erased.push(name);
  },
};
const others = memorySecrets();

function agentOf(id: "alice" | "bob"): DeviceAgent {
  const device = { ...stage.device(id), erasable: id === "bob" ? memory : others };
  return new DeviceAgent({ device, ledger: stage.ledger(id), time: stage.clock });
}

const offers = (device: string) =>
  stage
    .ledger("alice")
    .events({ session: stage.roster.account, type: "OfferSealingKey", authors: [device] });
const sealingSecrets = () => [...mind.keys()].filter((name) => name.startsWith("sealing-"));

const join = (session: Session) => {
  const invitations = agentOf("bob").invitations(telling).now();
  return agentOf("bob").join(found(invitations.find((each) => each.session.id === session.id)), {});
};

async function ready(): Promise<void> {
  for (const id of ["alice", "bob"] as const) await agentOf(id).offerSealingKey();
}

/** Those of the secrets that open what alice has told in the session. */
async function openers({ id }: Session, secrets: Iterable<Uint8Array>): Promise<number> {
  const [event] = stage.ledger("alice").events({ session: id, step: "Secret" });
  const { sealed } = found(event).payload as { readonly sealed: Uint8Array };
  const aad = labelled("aura/send/aad/v1", id, "Secret", "Said", "alice", "bob");
  let opened = 0;
  for (const secret of secrets) {
    const plain = open(secret, { info: "aura/send/v1", aad, sealed });
    opened += await plain.then(
      () => 1,
      () => 0,
    );
  }
  return opened;
}

it("opens what was sealed while the session lasts, and nothing does afterwards", async () => {
  await ready();
  const run = agentOf("alice").start(telling, { participants });
  expect((await join(run.session).result).text).toBe("!");
  await run.result;
  const { signing } = stage.device("bob");
  const left = [...mind.values(), signing.secretKey];
  expect(await openers(run.session, left)).toBe(0);
  // The key that he had is the one.
  expect(await openers(run.session, past)).toBe(1);
  expect(offers("bob").map(({ iteration }) => iteration)).toEqual([0, 1]);
  expect(sealingSecrets()).toHaveLength(1);
});

it("is another in the next session", async () => {
  await ready();
  const named: string[] = [];
  for (let round = 0; round < 2; round += 1) {
    const run = agentOf("alice").start(telling, { participants });
    named.push(...Object.values(found(run.session.sealingKeys)));
    await Promise.all([run.result, join(run.session).result]);
  }
  expect(new Set(named).size).toBe(4);
});

it("stays as long as another open session names it", async () => {
  await ready();
  const [one, other] = [1, 2].map(() => agentOf("alice").start(telling, { participants }));
  await Promise.all([one?.result, join(found(one).session).result]);
  expect(sealingSecrets()).toHaveLength(2);
  await Promise.all([other?.result, join(found(other).session).result]);
  expect(sealingSecrets()).toHaveLength(1);
  expect(offers("bob")).toHaveLength(2);
});

it("is erased once: what a session costs does not grow with those before it", async () => {
  await ready();
  for (let round = 0; round < 5; round += 1) {
    const run = agentOf("alice").start(telling, { participants });
    await Promise.all([run.result, join(run.session).result]);
  }
  const keys = erased.filter((name) => name.startsWith("sealing-"));
  expect(keys).toHaveLength(5);
  expect(new Set(keys).size).toBe(5);
  const { state } = stage.ledger("bob");
  for (const one of state.sessions()) expect(state.session(one.id)).toBe(one);
});

it("is there again when the device has restarted, and not offered twice", async () => {
  await ready();
  await ready();
  expect(offers("bob")).toHaveLength(1);
  mind.clear();
  await ready();
  expect(offers("bob")).toHaveLength(2);
});

it.each([
  ["was already used", (used: Session) => found(used.sealingKeys)],
  [
    "is another device's",
    ({ sealingKeys = {} }: Session) => ({ ...sealingKeys, bob: found(sealingKeys["alice"]) }),
  ],
  ["is nobody's", (used: Session) => ({ ...used.sealingKeys, bob: toHex(new Uint8Array(32)) })],
])("is refused by its device where it %s, and nobody is blamed", async (_, naming) => {
  await ready();
  const run = agentOf("alice").start(telling, { participants });
  await Promise.all([run.result, join(run.session).result]);
  const late = sessionOf(stage.roster, participants, { round: 2 }, naming(run.session));
  const bob = agentOf("bob").run(late, scripts, {});
  await expect(bob).rejects.toMatchObject({ code: "Outdated", blamed: [] });
  const alice = stage.play({ script: scripts.teller, scripts, session: late, device: "alice" });
  await untilOver(stage);
  expect(errorOf(await alice).blamed).toEqual([]);
});

it.each([
  ["waits for one that comes after the session", 2, undefined],
  ["gives up where it does not come", 20, "Timeout"],
])("a device that seals to another %s", async (_, late, code) => {
  stage = stageOf(2, "own");
  await ready();
  const [alices, bobs] = ["alice", "bob"].map(
    (id) => found(offeredBy(stage.ledger(id), id)[0]).name,
  );
  const keys = { alice: found(alices), bob: found(bobs) };
  const session = sessionOf(stage.roster, participants, {}, keys);
  const running = agentOf("alice").run(session, { teller: scriptOf("teller", tell) }, {});
  running.catch(() => undefined);
  await pass(stage, late);
  for (const { bytes } of stage.ledger("bob").events({ session: stage.roster.account })) {
    stage.ledger("alice").append(bytes);
  }
  if (code === undefined) expect((await running).teller?.facts).toEqual({ Secret: { text } });
  else await expect(running).rejects.toMatchObject({ code, blamed: [] });
});

it("is needed for sealed steps, and for nothing else", async () => {
  const waiting = agentOf("alice").start(telling, { participants });
  const timedOut = waiting.result.catch((error: unknown) => error);
  expect(stage.ledger("alice").state.sessions()).toEqual([]);
  stage.clock.advance(100_000);
  expect(await timedOut).toMatchObject({ code: "Timeout", missing: ["alice", "bob"] });
  const plain = {
    teller: scriptOf("teller", say("Word", "")),
    friend: scriptOf("friend", hear("Word", "teller")),
  };
  const run = agentOf("alice").start({ ...telling, scripts: plain }, { participants });
  await agentOf("bob").run(run.session, plain, {});
  await run.result;
  expect(run.session).not.toHaveProperty("sealingKeys");
  expect(offers("alice")).toEqual([]);
});

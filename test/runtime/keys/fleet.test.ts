/** A choreography's `keys` in the test tools, which run the same runtime as devices. */
import { inspect } from "node:util";
import { bytesToNumberLE } from "@noble/curves/utils.js";
import { describe, expect, it, onTestFinished } from "vitest";
import { accepted, rejected } from "../../../dsl/index.ts";
import type { HeldKey, PublicPackage, RoleActions, SharedKey } from "../../../dsl/index.ts";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { baseElement, scalars, times } from "../../../runtime/crypto/ristretto.ts";
import { readOrigin } from "../../../runtime/event/session.ts";
import { decode } from "../../../runtime/value/cbor.ts";
import { localAgents } from "../../../runtime/index.ts";
import { ask, fleet, runScenario, swarm, trialOf } from "../../../runtime/simulator/testing.ts";
import { leaksOf } from "../../protocols/leaks.ts";
import { contribute } from "./generated/contribute.protocol.ts";
import { everywhere } from "./generated/everywhere.protocol.ts";
import { pair } from "./generated/pair.protocol.ts";
import { found } from "../stage.ts";
import { separately } from "./generated/separately.protocol.ts";
import { unblinding } from "./generated/unblinding.protocol.ts";
import { attack } from "../../../runtime/simulator/index.ts";

type Holder = RoleActions<typeof contribute, "holder">;

const HOLDERS = ["a", "b", "c"] as const;
const participants = { reader: "r", holder: HOLDERS };
const reader = { Done: () => "done" };
const idle = { Own: () => 0, Part: () => 0 };
const play = (holder: Partial<Holder>, devices = fleet("r", ...HOLDERS)) =>
  devices.play(contribute, { participants, actions: { reader, holder: { ...idle, ...holder } } });

/** Returns each holder's key, as its first action read it. */
async function heldKeys(devices = fleet("r", ...HOLDERS)) {
  const keys = new Map<string, SharedKey & { readonly secret: Uint8Array }>();
  const Own: Holder["Own"] = ({ self, keys: { vault } }) =>
    void keys.set(self, { ...vault, secret: Uint8Array.from(vault.share) });
  await play({ Own }, devices);
  return keys;
}

describe("dealing", () => {
  it("gives the family's devices shares of one key, which any majority can use", async () => {
    const keys = await heldKeys();
    const key = found(keys.get("a"));
    expect(key.publicPackage).toMatchObject({ keyset: "vault", members: HOLDERS, threshold: 2 });
    const shareOf = (id: string) => bytesToNumberLE(found(keys.get(id)).secret);
    for (const id of HOLDERS)
      expect(times(baseElement, shareOf(id))).toEqual(key.verifyingShare(id));
    for (const quorum of [["a", "b"], ["c", "a"], HOLDERS]) {
      const terms = quorum.map((id) => scalars.mul(shareOf(id), key.lagrange(id, quorum)));
      const secret = terms.reduce((sum, term) => scalars.add(sum, term));
      expect(times(baseElement, secret)).toEqual(key.publicPackage.groupKey);
    }
    expect(HOLDERS.map(key.memberNumber)).toEqual([1, 2, 3]);
    expect(["r", ...HOLDERS, "constructor"].filter(key.isHolder)).toEqual(HOLDERS);
  });

  it("refuses numbers that would interpolate a wrong value", async () => {
    const key = found((await heldKeys()).get("a"));
    expect(() => key.memberNumber("r")).toThrow(/r holds no share of the key vault/);
    expect(() => key.verifyingShare("constructor")).toThrow(/holds no share/);
    expect(() => key.lagrange("a", ["a"])).toThrow(/1 of the 2 shares/);
    expect(() => key.lagrange("a", ["a", "a"])).toThrow(/twice/);
    expect(() => key.lagrange("a", [{ author: "b" }, { author: "c" }])).toThrow(/lacks a/);
  });

  it("uses the holders that the test chose, and keeps the key when it deals again", async () => {
    const devices = fleet("r", ...HOLDERS);
    const first = devices.dealKey("vault", { members: ["c", "b", "a", "r"], threshold: 3 });
    expect((await heldKeys(devices)).get("a")?.publicPackage).toEqual(first);
    const second = devices.dealKey("vault", { members: ["c", "b", "a", "r"], threshold: 3 });
    expect(second.groupKey).toEqual(first.groupKey);
    expect(second.verifyingShares).not.toEqual(first.verifyingShares);
    expect(() => devices.dealKey("vault", { members: ["a"], threshold: 2 })).toThrow(/threshold 2/);
    expect(() => devices.dealKey("vault", { members: ["z"] })).toThrow(/no device 'z'/);
    expect(() => devices.dealKey("sig", { members: ["a"] })).toThrow(/built-in/);
  });

  it("points out a misspelt key", async () => {
    const warnings: string[] = [];
    const listener = ({ message }: Error) => void warnings.push(message);
    process.on("warning", listener);
    onTestFinished(() => void process.off("warning", listener));
    const devices = fleet("r", ...HOLDERS);
    devices.dealKey("valut", { members: HOLDERS });
    await play({}, devices);
    await expect.poll(() => warnings).toEqual([expect.stringMatching(/valut, but .* is vault/)]);
    const trial = trialOf({
      scripts: everywhere.scripts,
      begin: ({ dealKey }) => (dealKey("valut"), {}),
    });
    await expect(runScenario(trial, swarm(1))).rejects.toThrow(
      /no key 'valut'.*one of spare, vault/,
    );
  });

  it("asks for more holders if they are fewer than the threshold", async () => {
    const devices = fleet("r", ...HOLDERS);
    devices.dealKey("vault", { members: HOLDERS, threshold: 3 });
    const playing = devices.play(contribute, {
      participants: { reader: "r", holder: ["a", "b"] },
      actions: { reader, holder: idle },
    });
    await expect(playing).rejects.toThrow(/Name at least 3 holder devices, instead of 2/);
  });

  it("tells a device without a share who has one", async () => {
    const Done: RoleActions<typeof contribute, "reader">["Done"] = ({ keys }) =>
      toHex(keys.vault.share);
    const playing = fleet("r", ...HOLDERS).play(contribute, {
      participants,
      actions: { reader: { Done }, holder: idle },
    });
    await expect(playing).rejects.toThrow(
      /r holds no share of the key vault, whose holders are a, b, c/,
    );
  });

  it.each([false, true])(
    "reaches every kind of function, and calls (parties: %s)",
    async (parties) => {
      const { result, blamed } = await fleet(...HOLDERS).play(everywhere, {
        participants: { holder: HOLDERS },
        parties,
      });
      expect([result, blamed]).toEqual(["a 2 6", []]);
    },
  );

  it("shows a call's messages in the history", async () => {
    const { runs } = await fleet(...HOLDERS).start(everywhere, {
      participants: { holder: HOLDERS },
    });
    const steps: string[] = [];
    for await (const entry of runs.a.history()) steps.push(entry.step);
    expect(steps).toEqual(["Numbers.Number", "Numbers.Number", "Numbers.Number", "First"]);
  });

  it("holds under faults", async () => {
    const seen: PublicPackage[] = [];
    const trial = trialOf({
      scripts: everywhere.scripts,
      begin: ({ dealKey }) => (seen.push(dealKey("vault")), {}),
    });
    for (const seed of [1, 2, 3])
      expect((await runScenario(trial, swarm(seed))).broken).toEqual([]);
    expect(new Set(seen.map(({ groupKey }) => toHex(groupKey))).size).toBe(1);
  });
});

describe("a share goes no further than its action", () => {
  const scalar = (key: HeldKey) => bytesToNumberLE(key.share);
  const forms: Record<string, (key: HeldKey) => unknown> = {
    bytes: (key) => key.share,
    nested: (key) => ({ list: [new Map([[1, Uint8Array.of(7, ...key.share, 7)]])] }),
    "an instance": (key) => [new Error("no", { cause: { list: [key.share] } })],
    reversed: (key) => key.share.toReversed(),
    numbers: (key) => [...key.share],
    bigint: scalar,
    decimal: (key) => `x = ${scalar(key)}`,
    hex: (key) => toHex(key.share).toUpperCase(),
    "big-endian hex": (key) => scalar(key).toString(16).padStart(64, "0"),
    base64url: (key) => Buffer.from(key.share).toString("base64url"),
    "a field's name": (key) => ({ [toHex(key.share)]: 1 }),
    "a spread copy": (key) => Object.assign({}, key.share),
    JSON: (key) => JSON.stringify({ share: key.share.slice() }),
    "a console's text": (key) => inspect([key.share.slice(), 1]),
    "a Buffer's text": (key) => inspect(Buffer.from(key.share)),
    "a buffer": (key) => key.share.buffer,
    "base64 after a prefix": (key) => Buffer.from([9, ...key.share]).toString("base64"),
    "encoded text": (key) => new TextEncoder().encode(toHex(key.share)),
  };

  it.each(Object.entries(forms))("not as %s in a payload or a local value", async (_, form) => {
    for (const step of ["Own", "Part"] as const) {
      const playing = play({
        [step]: async ({ keys }: { keys: { vault: HeldKey } }) => form(keys.vault),
      });
      await expect(playing).rejects.toMatchObject({
        cause: { where: { step }, what: expect.stringMatching(/holds a key share/) },
      });
    }
  });

  it("not behind more objects than are searched in an instance", async () => {
    const rows = Array.from({ length: 100_001 }, () => []);
    const playing = play({ Own: ({ keys }) => ({ rows, last: [[keys.vault.share]] }) });
    await expect(playing).rejects.toMatchObject({
      cause: { what: expect.stringMatching(/answer holds a key share/) },
    });
  });

  it("not into a step at everyone that unblinds", async () => {
    const playing = fleet(...HOLDERS).play(unblinding, { participants: { holder: HOLDERS } });
    await expect(playing).rejects.toMatchObject({
      cause: { what: expect.stringMatching(/exists only in a role's own actions/) },
    });
  });

  it("not from a variable in a later step", async () => {
    const kept = new Map<string, Uint8Array>();
    const playing = play({
      Own: ({ self, keys }) => void kept.set(self, keys.vault.share),
      Part: ({ self }) => kept.get(self),
    });
    await expect(playing).rejects.toMatchObject({
      cause: { what: expect.stringMatching(/answer holds a key share/) },
    });
  });

  it("not in the answer to a prompt, or the error of a check", async () => {
    let kept = "";
    const Own: Holder["Own"] = ({ keys, self }) =>
      void (self === "r" && (kept = toHex(keys.vault.share)));
    const Done = { accept: () => Promise.reject(new Error(kept)) };
    const devices = fleet("r", "a");
    const { runs } = await devices.start(contribute, {
      participants: { reader: "r", holder: ["r"] },
      actions: { reader: { Done: ask }, holder: { ...idle, Own, Done } },
    });
    for await (const prompt of runs.r.prompts()) {
      await expect(prompt.answer(kept)).rejects.toThrow(/answer holds a key share/);
      await prompt.answer("done");
    }
    const error = inspect(await runs.r.result.catch((thrown: unknown) => thrown), { depth: null });
    expect([error.includes("error holds a key share"), error.includes(kept)]).toEqual([
      true,
      false,
    ]);
  });

  it("not in a sealed message, nor in the report of its side effect", async () => {
    let share = new Uint8Array();
    const { runs } = await fleet("a", "b").start(pair, {
      participants: { left: "a", right: "b" },
      actions: {
        left: { Give: ({ keys }) => (share = Uint8Array.from(keys.vault.share)) },
        right: { Take: () => 1 },
      },
    });
    await expect(runs.a.result).rejects.toThrow(/answer holds a key share/);
    expect(leaksOf([runs.a.orphans, runs.a.errors], { share })).toEqual([]);
  });

  it("not in an error or its cause", async () => {
    let decimal = "";
    const Part: Holder["Part"] = ({ keys }) => {
      decimal = String(scalar(keys.vault));
      throw new Error("no", { cause: new RangeError(`expected a smaller scalar, got ${decimal}`) });
    };
    const error: unknown = await play({ Part }).catch((thrown: unknown) => thrown);
    expect(inspect(error, { depth: null })).toMatch(/error holds a key share/);
    expect(inspect(error, { depth: null })).not.toContain(decimal);
  });

  it("not into a log of the context, the key or the share", async () => {
    const printed: string[] = [];
    const shares: Record<string, Uint8Array> = {};
    const Own: Holder["Own"] = (context) => {
      const { share } = context.keys.vault;
      shares[context.self] = Uint8Array.from(share);
      for (const value of [context.keys, { ...context.keys.vault }, { share }])
        printed.push(
          inspect(value, { depth: null, getters: true }).replaceAll(/\s/g, ""),
          JSON.stringify(value),
        );
      printed.push(String(share));
    };
    await play({ Own });
    expect(printed).toHaveLength(21);
    expect(leaksOf(printed, shares)).toEqual([]);
  });

  it("or else the simulator reports it", async () => {
    const kept = new Map<string, string>();
    const trial = trialOf({
      scripts: contribute.scripts,
      actions: {
        reader: {
          ...reader,
          Part: { accept: (_, { author }) => rejected(kept.get(author) ?? "", "") },
        },
        holder: { ...idle, Own: ({ self, keys }) => void kept.set(self, toHex(keys.vault.share)) },
      },
    });
    const { broken } = await runScenario(trial, { ...swarm(1, { devices: 3 }), faults: [] });
    expect(broken.map(({ property }) => property)).toContain("secrecy");
  });

  it("and is absent from a check and from a prompt", async () => {
    const shareIn = ({ keys }: { readonly keys: { readonly vault: SharedKey } }): unknown =>
      Reflect.get(keys.vault, "share");
    const devices = fleet("a", "b");
    const { runs } = await devices.start(pair, {
      participants: { left: "a", right: "b" },
      actions: {
        left: { Give: ask },
        right: {
          Give: { accept: (_, context) => (shareIn(context), { accepted: true }) },
          Take: () => 1,
        },
      },
    });
    for await (const prompt of runs.a.prompts()) {
      expect(() => shareIn(prompt.context)).toThrow(/only in a role's own actions/);
      await prompt.answer(1);
    }
    await expect(runs.b.result).rejects.toThrow(/only in a role's own actions/);
  });
});

it("does not count the message of a listed device without a share, and goes on", async () => {
  const devices = fleet("r", ...HOLDERS);
  devices.dealKey("vault", { members: ["b", "c"], threshold: 2 });
  const Part = {
    accept: (_: unknown, { keys, author }: { keys: { vault: SharedKey }; author: string }) => (
      keys.vault.verifyingShare(author),
      accepted
    ),
  };
  const Done: RoleActions<typeof contribute, "reader">["Done"] = (known) =>
    known.Part.map(({ author }) => author).join();
  const counted: string[] = [];
  await devices.play(contribute, {
    participants,
    actions: {
      reader: { Part, Done: async (known) => (counted.push(await Done(known)), "") },
      holder: idle,
    },
  });
  expect(counted).toEqual(["b,c"]);
});

describe("after a resharing", () => {
  const dealing = { members: HOLDERS, threshold: 2 };

  it.each<[string, Holder["Part"]]>([
    ["a read", ({ keys }) => keys.vault.share.length],
    [
      "a read that the action catches",
      ({ keys }) =>
        Promise.resolve()
          .then(() => keys.vault.share.length)
          .catch(() => 0),
    ],
  ])("%s ends the session with StaleKey", async (_, Part) => {
    const devices = fleet("r", ...HOLDERS);
    devices.dealKey("vault", dealing);
    const { runs } = await devices.start(contribute, {
      participants,
      actions: { reader, holder: { Own: ask, Part } },
    });
    await devices.skip(0);
    devices.dealKey("vault", dealing);
    for (const id of HOLDERS)
      void (async () => {
        for await (const prompt of runs[id].prompts()) await prompt.answer(0);
      })();
    for (const run of Object.values(runs))
      await expect(run.result).rejects.toMatchObject({
        code: "Aborted",
        reason: "StaleKey",
        blamed: [],
      });
  });

  it("a call for each holder fails with StaleKey too", async () => {
    const devices = fleet("r", ...HOLDERS);
    devices.dealKey("vault", dealing);
    const { runs } = await devices.start(separately, {
      participants,
      actions: {
        reader: { Go: ask, Ask: { Take: () => 1 } },
        holder: { Ask: { Give: ({ keys }) => keys.vault.share.length } },
      },
    });
    await devices.skip(0);
    devices.dealKey("vault", dealing);
    for await (const prompt of runs.r.prompts()) await prompt.answer({});
    await expect(runs.r.result).rejects.toMatchObject({ reason: "StaleKey" });
  });

  it("a session that has used its shares replays without them, and completes", async () => {
    const devices = fleet("r", ...HOLDERS);
    devices.dealKey("vault", dealing);
    const read: Holder["Own"] = ({ keys }) => keys.vault.share.length;
    const { runs } = await devices.start(contribute, {
      participants,
      actions: { reader: { Done: ask }, holder: { Own: read, Part: read } },
    });
    await devices.skip(0);
    devices.dealKey("vault", dealing);
    for (const id of HOLDERS) await devices.restart(id);
    for await (const prompt of runs.r.prompts()) await prompt.answer("done");
    for (const run of Object.values(runs)) expect(await run.result).toBe("done");
  });
});

it("the replay attack gives each of its sessions unused inputs, and the same params", async () => {
  const draws: unknown[] = [];
  let pool: string[] = [];
  const Give = () => (draws.push(pool.pop()), 1);
  const trial = trialOf({
    scripts: pair.scripts,
    begin: ({ random }) => ((pool = [toHex(random(8))]), {}),
    actions: { left: { Give }, right: { Take: () => 1 } },
  });
  await attack(trial, { only: "right:replay:Take" });
  expect(draws).toEqual([expect.any(String), draws[0], draws[0]]);
});

it("adds no field to the opening record, which a device of 0.4 would refuse", async () => {
  const { runs } = await fleet("r", ...HOLDERS).start(contribute, {
    participants,
    actions: { reader, holder: idle },
  });
  const { origin, keys } = runs.r.session;
  const fields = decode(origin.bytes, { maxBytes: origin.bytes.length, maxDepth: 32 });
  expect(Object.keys(fields ?? {}).toSorted()).toEqual([
    "account",
    "cast",
    "digest",
    "nonce",
    "params",
    "protocol",
  ]);
  expect(readOrigin(origin)?.keys).toEqual({ vault: keys?.["vault"] });
  expect(keys?.["vault"]?.members).toEqual(HOLDERS);
});

describe("a host without an account", () => {
  const actions = { reader, holder: idle };
  const refusal = (host: string) =>
    new RegExp(`can read a share of the key vault, but ${host} has no account`);

  it("refuses the protocol, and says why", async () => {
    expect(() => serve(contribute, { role: "reader", actions: { reader } } as never)).toThrow(
      refusal("serve"),
    );
    const connecting = async () =>
      connect(contribute, { url: "ws://127.0.0.1:1", role: "holder", actions: { holder: idle } })
        .result;
    await expect(connecting()).rejects.toThrow(refusal("connect"));
    const served = fleet("r", ...HOLDERS).play(contribute, { participants, actions, server: "r" });
    await expect(served).rejects.toThrow(refusal("a server"));
    const [agent] = localAgents("r");
    const alone = { reader: "r", holder: ["r"] };
    expect(() => agent.start(contribute, { participants: alone, actions })).toThrow(
      refusal("this agent"),
    );
  });
});

/** After a restart a role continues from the facts that it had, whatever its actions answer then. */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { accepted, rejected } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { MAX_KEPT_BYTES } from "../../../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import { Journal } from "../../../runtime/session/journal/journal.ts";
import { drive } from "../../../runtime/task.ts";
import { restore, snapshotOf } from "../../../runtime/value/snapshot.ts";
import {
  Said,
  again,
  compute,
  gather,
  hear,
  loop,
  say,
  scriptOf,
  select,
  sleep,
} from "../scripts.ts";
import { crash, having, play } from "./play.ts";

interface Text {
  readonly text: string;
}

/** An action that answers differently on each call. */
function changing() {
  const keys: string[] = [];
  const action = ({ idempotencyKey }: { idempotencyKey: string }): Text => ({
    text: `plan ${keys.push(idempotencyKey)}`,
  });
  return { keys, action };
}

const plan = ({ Plan }: { Plan: Text }) => Plan;
const rest = sleep("Rest", 7);
const faults = [crash("a")];
const first = { text: "plan 1" };

describe("an action that answers differently after a restart", () => {
  it("does not change the approved plan, and is not called again", async () => {
    const { keys, action } = changing();
    const isApproved = ({ text }: Text, { Ask }: { Ask: Text }) =>
      text === Ask.text ? accepted : rejected("Changed", "another plan");
    const a = [compute("Plan", action), say("Ask", plan), rest, say("Order", plan)];
    const { results, broken } = await play(
      { a, b: [hear("Ask", "a"), hear("Order", "a", isApproved)] },
      { faults },
    );
    expect([results, broken]).toEqual([{ a: first, b: first }, []]);
    expect(keys).toHaveLength(1);
  });

  it.each([
    ["local", true],
    ["payload", true],
    ["payload", false],
    ["sealed", true],
    ["sealed", false],
  ])("keeps its first answer: %s, once: %s", async (kind, once) => {
    const { keys, action } = changing();
    const isSealed = kind === "sealed";
    const step = kind === "local" ? compute("Plan", action) : say("Plan", action);
    const a = [
      having(step, { ...(once && { once }), ...(isSealed && { sealedTo: "b" }) }),
      rest,
      say("Order", plan),
    ];
    const heard =
      kind === "local" ? [] : [having(hear("Plan", "a"), isSealed ? { sealed: true } : {})];
    const { results } = await play({ a, b: [...heard, hear("Order", "a")] }, { faults });
    expect(results).toEqual({ a: first, b: first });
    expect(keys).toHaveLength(1);
  });

  it("is reported if it cannot be journalled", async () => {
    const replay = async (action: (context: never) => URL) =>
      (await play({ a: [compute("Plan", action), rest] }, { faults })).broken;
    expect(await replay(() => new URL("plan:1"))).toEqual([]);
    expect(await replay(({ epoch }: { epoch: number }) => new URL(`plan:${epoch}`))).toEqual([
      {
        property: "replay",
        what: expect.stringMatching(/^Plan answered differently.*instance of URL/),
      },
    ]);
  });

  it("cannot take back an accept", async () => {
    const isFresh = (_: Text, { epoch }: { epoch: number }) =>
      epoch < 2 ? accepted : rejected("Stale", "too old");
    const a = [hear("Plan", "b", isFresh), hear("Go", "b"), say("Order", plan)];
    const { results, blamed } = await play(
      { a, b: [say("Plan", "plan 1"), rest, say("Go", "x"), hear("Order", "a")] },
      { faults },
    );
    expect([results, blamed]).toEqual([{ a: first, b: first }, []]);
  });
});

it("a restart during a collect cannot take back an accept", async () => {
  const seen = new Set<string>();
  const isNew = (_: Text, { author }: { author: string }) => {
    if (seen.has(author)) return rejected("Replayed", "seen before");
    seen.add(author);
    return accepted;
  };
  const { ends, blamed } = await play(
    { a: [gather("Vote", "v", "all", isNew)], v: [sleep("Rest", 2), say("Vote", "yes")] },
    { faults: [crash("z", 1, 8), crash("a", 4)] },
  );
  expect([ends.flatMap(({ error }) => error ?? []), blamed]).toEqual([[], []]);
});

it("a crash inside a once action runs it again with the same key", async () => {
  const { keys, action } = changing();
  const interrupted = (context: { idempotencyKey: string; signal: AbortSignal }) => {
    const answer = action(context);
    return keys.length > 1
      ? answer
      : new Promise((resolve) => context.signal.addEventListener("abort", resolve));
  };
  const { results } = await play(
    {
      a: [having(compute("Plan", interrupted), { once: true }), say("Order", plan)],
      b: [hear("Order", "a")],
    },
    { faults },
  );
  expect([results, keys]).toEqual([
    { a: { text: "plan 2" }, b: { text: "plan 2" } },
    [keys[0], keys[0]],
  ]);
});

it("once refuses an answer that is not plain data", async () => {
  const { ends } = await play({
    a: [
      having(
        compute("Plan", () => ({ undo: () => 1 })),
        { once: true },
      ),
    ],
  });
  expect(ends[0]?.error?.what).toContain("the field 'undo' is a function");
});

it("each turn, device and step has its own key and journal entry", async () => {
  const { keys, action } = changing();
  const decisions: string[] = [];
  const next = select(
    { More: [compute("More", plan), again("Loop")], Done: [compute("Done", plan)] },
    ({ self }: { self: string }) => {
      decisions.push(self);
      return decisions.filter((each) => each === self).length < 3 ? "More" : "Done";
    },
  );
  const turn = [having(compute("Plan", action), { once: true }), sleep("Rest", 2), next];
  await play(
    { v: [loop("Loop", 3, ...turn), compute("Last", action), rest] },
    { faults: [crash("x")] },
  );
  expect([keys.length, new Set(keys).size]).toEqual([12, 12]);
  expect(keys[0]).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-8[0-9a-f]{3}-[0-9a-f]{12}$/);
});

describe("a view stays as it was, though more has arrived", () => {
  const tell = say("Tell", ({ Seen }: { Seen?: unknown }) => ({
    text: Array.isArray(Seen) ? `${Seen.length}` : typeof Seen,
  }));
  const told = hear("Tell", "a");

  it("of a quorum", async () => {
    const late = { kind: "mute", devices: ["z"], at: 0, until: 1 } as const;
    const { results } = await play(
      { a: [gather("Seen", "v", 2), rest, tell], v: [say("Seen", "x"), told] },
      { faults: [late, crash("a", 5, 6)] },
    );
    expect(results["x"]).toEqual({ text: "2" });
  });

  it("of a call that had failed", async () => {
    const call = (role: string, step: ScriptNode): ScriptNode => ({
      instruction: "RunSubProtocol",
      label: "Seen",
      script: scriptOf(role, step),
      roles: { a: "a", b: "b" },
      params: () => ({}),
      onAbort: "absent",
    });
    const a = [call("a", having(hear("Hi", "b"), { within: 1 })), say("Ping", "x"), rest, tell];
    const b = [call("b", say("Hi", "x")), hear("Ping", "a"), told];
    const late = { kind: "mute", devices: ["b"], at: 0, until: 2 } as const;
    const { results } = await play({ a, b }, { faults: [late, crash("a", 5, 6)] });
    expect(results["b"]).toEqual({ text: "undefined" });
  });

  it.each([
    having(hear("Seen", "b"), { within: 1, onTimeout: "absent" }),
    { instruction: "CheckForEvent", label: "Seen", of: "Seen", from: "b", event: Said } as const,
  ])("of $instruction", async (look) => {
    const a = [look, sleep("Nap", 3), say("Ping", "x"), sleep("Rest", 4), tell];
    const b = [sleep("Slow", 2), say("Seen", "x"), hear("Ping", "a"), told];
    const { results, blamed } = await play({ a, b }, { faults: [crash("a", 5, 6)] });
    expect([results["b"], blamed]).toEqual([{ text: "undefined" }, []]);
  });
});

describe("device inputs", () => {
  interface Inputs {
    readonly store: { n: number };
  }
  const count = ({ device }: { device: Inputs }) => {
    device.store.n += 1;
    return { text: JSON.stringify(device).slice(0, 200) };
  };
  const a = [say("Hi", count), rest, say("Count", count)];

  it.each([0, 400_000])(
    "behave the same with and without a restart (%i more bytes)",
    async (size) => {
      const run = async (options: object) => {
        let starts = 0;
        const inputs = () => ({
          store: { rate: (starts += 0.5), n: 0, at: new Date(0), key: Buffer.of(1) },
          publicBlob: new Uint8Array(size),
        });
        return (await play({ a }, { inputs, ...options })).results;
      };
      const undisturbed = await run({});
      expect(undisturbed).toEqual({ a: { text: expect.stringContaining('{"rate":0.5,"n":2') } });
      expect(await run({ faults })).toEqual(undisturbed);
    },
  );

  it("are the application's own objects if it passes the same data again", async () => {
    let latest: Inputs | undefined;
    await play({ a }, { faults, inputs: () => (latest = { store: { n: 0 } }) });
    expect(latest).toEqual({ store: { n: 2 } });
  });
});

describe("the journal", () => {
  const storeOf = (pages: Map<string, Uint8Array>): ErasableSecrets => ({
    load: async (name) => pages.get(name),
    save: async (name, page) => void pages.set(name, page),
    erase: async (name) => void pages.delete(name),
  });
  const opened = async (pages: Map<string, Uint8Array>): Promise<Journal> => {
    const journal = new Journal(storeOf(pages), "role");
    await drive(journal.recover());
    return journal;
  };

  it("keeps long entries, drops a torn one, and erases all pages", async () => {
    const pages = new Map<string, Uint8Array>();
    const journal = await opened(pages);
    const entries = ["short", "\0😀".repeat(200_000), "x".repeat(300_000)];
    await Promise.all(
      entries.map((entry, key) => {
        journal.record(`${key}`, entry);
        return drive(journal.flush());
      }),
    );
    expect(Math.max(...[...pages.values()].map(({ length }) => length))).toBeLessThan(
      MAX_KEPT_BYTES,
    );
    pages.delete(`role-journal-${pages.size - 1}`);
    const resumed = await opened(pages);
    resumed.record("3", "later");
    await drive(resumed.flush());
    const last = await opened(pages);
    expect(["0", "1", "2", "3"].map((key) => last.recovered(key))).toEqual([
      entries[0],
      entries[1],
      undefined,
      "later",
    ]);
    await drive(last.erase());
    expect(pages.size).toBe(0);
  });

  it.each([
    ['{"version":3}', "Outdated"],
    ['{"version":2}\n[', "Storage"],
  ])("refuses the page %j", async (page, code) => {
    await expect(opened(new Map([["role-journal-0", Buffer.from(page)]]))).rejects.toMatchObject({
      code,
    });
  });

  it("is erased though a page is damaged", async () => {
    const pages = new Map([0, 1].map((index) => [`role-journal-${index}`, new Uint8Array()]));
    const load = (name: string): undefined => {
      if (pages.has(name))
        throw new ProtocolError({ code: "Storage", what: "damaged", todo: "erase it" });
    };
    await drive(new Journal({ ...storeOf(pages), load }, "role").erase());
    expect(pages.size).toBe(0);
  });

  it("restores plain data exactly", () => {
    const data = fc.anything({
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      key: fc.constantFrom("b", "aa", "1", "__proto__"),
    });
    fc.assert(
      fc.property(data, (value) => {
        expect(fc.stringify(restore(String(snapshotOf(value))))).toBe(fc.stringify(value));
      }),
    );
  });
});

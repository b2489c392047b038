/** A check that read a computed value blames only an author that is known to hold the same one. */
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { accepted, rejected } from "../../../dsl/model/action.ts";
import type { Verdict } from "../../../dsl/model/action.ts";
import { event } from "../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { compute, hear, say } from "../scripts.ts";
import { found } from "../stage.ts";
import { agreed, crash, currentScripts, having, ledgerText, play } from "./play.ts";

type Facts = Readonly<Record<string, unknown>>;
type Played = Awaited<ReturnType<typeof play>>;

const due = (value: unknown): ScriptNode => agreed("Due", [], () => value);
const confirm = (text?: string): ScriptNode =>
  say("Confirm", ({ Due }: Facts) => ({ text: text ?? String(Due) }));
const verdictOf = (isRight: boolean): Verdict => (isRight ? accepted : rejected("Wrong", "wrong"));
const check = (read: (facts: Facts) => unknown = ({ Due }) => Due): ScriptNode =>
  hear("Confirm", "a", ({ text }: Facts, facts: Facts) => verdictOf(text === String(read(facts))));

function expectDisagreement({ results, blamed, ends }: Played): void {
  expect([results, blamed]).toEqual([{ a: expect.anything(), b: "Disagreement" }, []]);
  expect(ends.flatMap(({ error }) => error?.blamed ?? [])).toEqual([]);
}

function expectBlame({ ends }: Played): void {
  const { error } = found(ends.find(({ device }) => device === "b"));
  expect(error).toMatchObject({ code: "Rejected", blamed: [{ device: "a", reason: "Wrong" }] });
}

const call = (role: string, value: number): ScriptNode => ({
  instruction: "RunSubProtocol",
  label: "Due",
  script: found(currentScripts({ a: [due(value)], b: [due(value)] })[role]),
  roles: { a: "a", b: "b" },
  params: () => ({}),
});
const copy = compute("Copy", ({ Due }: Facts) => Due);
const pin = {
  a: having(say("Pin", "1234"), { sealedTo: "b" }),
  b: having(hear("Pin", "a"), { sealed: true }),
};

describe.each<readonly [string, (atB: number, lie?: string) => Promise<Played>]>([
  ["a step at everyone", (n, lie) => play({ a: [due(1), confirm(lie)], b: [due(n), check()] })],
  [
    "a role's copy of it",
    (n, lie) => play({ a: [due(1), confirm(lie)], b: [due(n), copy, check(({ Copy }) => Copy)] }),
  ],
  [
    "a role's own message about it",
    (n, lie) =>
      play({
        a: [due(1), hear("Offer", "b"), confirm(lie)],
        b: [
          due(n),
          say("Offer", ({ Due }: Facts) => ({ text: String(Due) })),
          check(({ Offer }) => (Offer as Facts)["text"]),
        ],
      }),
  ],
  [
    "the result of a call",
    (n, lie) => play({ a: [call("a", 1), confirm(lie)], b: [call("b", n), check()] }),
  ],
  [
    "a value beside a secret",
    (n, lie) => play({ a: [pin.a, due(1), confirm(lie)], b: [pin.b, due(n), check()] }),
  ],
  [
    "a value from before a restart",
    (n, lie) =>
      play(
        { a: [due(1), confirm(lie)], b: [due(n), check()] },
        { faults: [crash("a", 0), crash("b", 0, 4)] },
      ),
  ],
  [
    "a transformed payload",
    (n, lie) => {
      const plus = (more: number) => {
        const text = z.string().transform((each) => String(Number(each) + more));
        return { event: event("Said", z.object({ text }), "device") };
      };
      return play({
        a: [having(confirm(lie ?? "0"), plus(1))],
        b: [
          having(
            check(() => 1),
            plus(n),
          ),
        ],
      });
    },
  ],
])("after a check has read %s", (_, run) => {
  it("equal values pass", async () => {
    expect((await run(1)).ends.map(({ error }) => error)).toEqual([undefined, undefined]);
  });

  it("different values blame nobody", async () => {
    expectDisagreement(await run(2));
  });

  it("a cheater with the same value is blamed", async () => {
    expectBlame(await run(1, "7"));
  });
});

it("a check that reads no computed value blames, whatever the author commits to", async () => {
  expectBlame(await play({ a: [due(1), confirm("7")], b: [due(2), check(() => 1)] }));
});

it("a value with hidden state is never known to be the same", async () => {
  const { results, blamed } = await play({
    a: [due(() => 1), confirm("1")],
    b: [due(() => 2), check(({ Due }) => (Due as () => number)())],
  });
  expect([results["b"], blamed]).toEqual(["Aborted", []]);
});

it("a payload that is read differently reaches no action", async () => {
  const seen: unknown[] = [];
  const startOfDay = (offset: number) => {
    const schema = z.number().transform((hour) => hour - ((hour + offset) % 24));
    return { event: event("Said", schema, "device") };
  };
  const see = compute("Saw", ({ Say }: Facts) => void seen.push(Say));
  const a = [
    having(
      say("Say", () => 50),
      startOfDay(0),
    ),
  ];
  await play({ a, b: [having(hear("Say", "a"), startOfDay(0)), see] });
  expectDisagreement(await play({ a, b: [having(hear("Say", "a"), startOfDay(9)), see] }));
  expect(seen).toEqual([48]);
});

it("a value that may depend on a secret has no public hash", async () => {
  const played = await play({ a: [pin.a, due(1), confirm()], b: [pin.b, due(1), check()] });
  const records = played.events.filter(({ type }) => type === "SessionComputed");
  expect(records.map(({ payload }) => payload)).toEqual([
    { hashes: {}, sealed: { b: expect.anything() } },
  ]);
  expect(ledgerText(played)).not.toContain("1234");
});

/** Every participant learns the same reason, through nested calls and through a device that passes the abort on. */
import { describe, expect, it } from "vitest";
import type { GlobalType } from "../../../dsl/model/global.ts";
import { ProtocolError, choreography, uncounted } from "../../../dsl/index.ts";
import { ab, abv, av, play, said } from "../guards/play.ts";
import { hear, say, scriptOf, sleep } from "../scripts.ts";

const roles = { a: "a", b: "b", v: "v" } as const;
const start = choreography("inner", { ...abv, session: "Nap . Say" }).wait("Nap", {
  at: "a",
  epochs: 20,
});
const saying = (payload: () => { text: string }) =>
  start.broadcast("Say", { by: "a", ...said, payload }).returns("nothing");
const throwing = (error: Error) =>
  saying(() => {
    throw error;
  });
const checking = (accept: () => Promise<never>) =>
  choreography("inner", { ...abv, session: "Say . Reply" })
    .broadcast("Say", { by: "a", ...said, accept })
    .broadcast("Reply", { by: "b", ...said })
    .returns("nothing");
const own = { code: "Aborted", what: "no stock", todo: "Order later" } as const;
const aborting = (reason: string) =>
  choreography("inner", { ...abv, session: "{ Say | abort }" })
    .choice("Say | abort", {
      by: "a",
      decide: () => "abort",
      branches: {
        Say: (b) => b.broadcast("Say", { by: "a", ...said }),
        abort: (b) => b.abort("abort", { by: "a", reason, within: 20 }),
      },
    })
    .returns("nothing");

async function reasonsOf(...given: Parameters<typeof play>): Promise<readonly string[]> {
  const { ends } = await play(...given);
  return [...new Set(ends.map(({ error }) => `${error?.reason} ${error?.detail ?? ""}`.trim()))];
}

type Inner = ReturnType<typeof saying> | ReturnType<typeof checking> | ReturnType<typeof aborting>;
const nested = (inner: Inner): GlobalType<unknown> =>
  choreography("outer", { ...abv, session: "Sub" })
    .call("Sub", { choreography: inner, roles, params: () => ({}) })
    .returns("nothing");

describe.each([
  ["a session", (inner: Inner): GlobalType<unknown> => inner],
  ["a nested call", nested],
])("in %s", (_, wrap) => {
  it.each([
    ["ActionFailed", throwing(new Error("no stock"))],
    ["ActionFailed", throwing(new ProtocolError(own))],
    ["ActionFailed", throwing(new ProtocolError({ ...own, code: "Storage" }))],
    ["ActionFailed", throwing(new ProtocolError({ ...own, reason: "Paused" }))],
    ["ActionFailed", throwing(new ProtocolError({ ...own, reason: "Conflict" }))],
    ["ActionFailed", throwing(new ProtocolError({ ...own, reason: "ServerFull" }))],
    ["ActionFailed", throwing(new ProtocolError({ ...own, code: "Timeout" }))],
    [
      "ActionFailed",
      checking(() => {
        throw new ProtocolError({ ...own, reason: "ServerFull" });
      }),
    ],
    [
      "ActionFailed",
      checking(() => Promise.reject(new ProtocolError({ ...own, reason: "Conflict" }))),
    ],
    ["Declined", throwing(new ProtocolError({ ...own, reason: "Declined" }))],
    ["AbortStep sold out", aborting("sold out")],
    ["AbortStep this device cancelled its part", aborting("this device cancelled its part")],
  ])("all roles get %s (%#)", async (expected, inner) => {
    expect(await reasonsOf(wrap(inner))).toEqual([expected]);
  });

  it("all roles get Cancelled", async () => {
    expect(await reasonsOf(wrap(saying(said.payload)), { cancels: { b: 5 } })).toEqual([
      "Cancelled",
    ]);
  });

  it("a member that left earlier does not hide the cause", async () => {
    const { ends } = await play(wrap(throwing(new Error("no stock"))), { cancels: { x: 5 } });
    const others = ends.filter(({ device }) => device !== "x");
    expect(new Set(others.map(({ error }) => error?.reason))).toEqual(new Set(["ActionFailed"]));
  });
});

it("a peer's timeout is Aborted with the reason Timeout", async () => {
  const program = choreography("slow", { ...ab, session: "Ask" })
    .broadcast("Ask", { by: "b", ...said })
    .returns("nothing");
  const scripts = {
    a: scriptOf("a", hear("Ask", "b")),
    b: scriptOf("b", sleep("Nap", 50), say("Ask", "late")),
  };
  const { ends } = await play(program, { scripts });
  expect(ends.map(({ error }) => [error?.code, error?.reason])).toEqual([
    ["Timeout", "Timeout"],
    ["Aborted", "Timeout"],
  ]);
});

it("a veto is Vetoed for all but its author", async () => {
  const program = choreography("cool", { ...av, session: "Cool . Pay" })
    .wait("Cool", { at: "a", epochs: 20, vetoedBy: "v" })
    .broadcast("Pay", { by: "a", ...said })
    .returns("nothing");
  const { ends } = await play(program, { cancels: { x: 5 } });
  expect(ends.map(({ error }) => error?.reason)).toEqual([
    "Vetoed",
    "Cancelled",
    "Vetoed",
    "Vetoed",
  ]);
});

it("too few contributions that count are NoQuorum", async () => {
  const program = choreography("vote", { ...av, session: "Vote* . Pay" })
    .collect("Vote", { by: "v", ...said, atLeast: 2, accept: () => uncounted })
    .broadcast("Pay", { by: "a", ...said })
    .returns("nothing");
  expect(await reasonsOf(program)).toEqual(["NoQuorum"]);
});

/** An `accept` that throws fails its role with an error that names the message's author, and blames nobody. */
import { describe, expect, it } from "vitest";
import { ProtocolError, accepted, rejected } from "../../index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { World } from "../hosts/device/world/world.ts";
import { deal } from "./dealing/generated/deal.protocol.ts";
import { nested } from "./dealing/generated/nested.protocol.ts";
import { tallies } from "./dealing/generated/tallies.protocol.ts";

type Check = (text: string) => Verdict | Promise<Verdict>;

const BAD = new Error("cannot decode 5ecret");
const ADVICE = "catch the error and return rejected(reason, detail)";

function decode(text: string): Verdict {
  if (text === "bad") throw BAD;
  return accepted;
}

/** The holder `y` sends a bad part. Of the others, only the `honest` ones answer. */
function actionsOf(accept: Check, honest: readonly string[]) {
  const Part = ({ self }: { self: string }) =>
    self === "y" ? "bad" : honest.includes(self) ? "good" : new Promise<string>(() => undefined);
  return { dealer: { Mask: () => "", Part: { accept } }, holder: { Part } };
}

async function errorsOf(accept: Check, { isNested = false, honest = ["x"] } = {}) {
  const { dealer, holder } = actionsOf(accept, honest);
  const devices = fleet("d", "x", "y", "z");
  const participants = { dealer: "d", holder: ["x", "y", "z"] };
  const { runs } = isNested
    ? await devices.start(nested, {
        participants,
        actionTimeout: 0,
        actions: { dealer: { Deal: dealer }, holder: { Deal: holder } },
      })
    : await devices.start(deal, { participants, actionTimeout: 0, actions: { dealer, holder } });
  const errorOf = (device: string) => runs[device]?.result.catch((error: unknown) => error);
  const [own, peer] = await Promise.all([errorOf("d"), errorOf("x")]);
  return { own, peer };
}

describe.each([false, true])("in a call: %s", (isNested) => {
  it.each<[string, Check]>([
    ["throws", decode],
    ["rejects", async (text) => decode(await Promise.resolve(text))],
  ])("names the author if accept %s", async (_, accept) => {
    const { own, peer } = await errorsOf(accept, { isNested });
    expect(own).toMatchObject({ code: "ActionFailed", blamed: [], cause: BAD });
    expect(String(own)).toContain("accept threw on the message that y sent at Part");
    expect(String(own)).toContain(ADVICE);
    expect(peer).toMatchObject({ code: "Aborted", reason: "ActionFailed", blamed: [] });
    expect(String(peer)).not.toContain("5ecret");
  });
});

it.each([
  ["InvalidInput", "ActionFailed"],
  ["Rejected", "Rejected"],
] as const)("keeps the code %s of a thrown ProtocolError", async (code, reason) => {
  const cause = new ProtocolError({ code, what: "no point", todo: "Send a point" });
  const { own } = await errorsOf((text) => (text === "bad" ? Promise.reject(cause) : accepted));
  expect(own).toMatchObject({ code, reason, what: "no point", blamed: [], cause });
  expect(String(own)).toContain("Send a point (accept threw on the message that y sent at Part)");
});

it("names the author if a call with each misses its quorum", async () => {
  const played = fleet("d", "x").play(tallies, {
    participants: { dealer: "d", holder: ["x"] },
    actions: {
      dealer: { Ask: { Word: { accept: decode } } },
      holder: { Ask: { Word: () => "bad" } },
    },
  });
  await expect(played).rejects.toThrow("accept threw on the message that x sent at Word");
});

it("completes without the bad part if accept follows the advice", async () => {
  const careful: Check = (text) => {
    try {
      return decode(text);
    } catch {
      return rejected("BadPoint", "it is not a point");
    }
  };
  expect(await errorsOf(careful, { honest: ["x", "z"] })).toEqual({});
});

it("tells the other devices of an account nothing about a sealed step", async () => {
  const world = new World();
  await world.account(["laptop", "phone", "tablet"]);
  const holder = { Mask: { accept: decode }, Part: () => "" };
  const errors: unknown[] = [];
  for (const name of ["phone", "tablet"])
    world.home(name).handle(deal, () => ({
      actions: { holder },
      onRun: (run) => void run.result.catch((error: unknown) => errors.push(error)),
    }));
  const run = world.home("laptop").start(deal, {
    participants: { dealer: "laptop", holder: ["phone", "tablet"] },
    actions: { dealer: { Mask: () => "bad" } },
  });
  const error = await world.run(run.result.catch((thrown: unknown) => thrown));
  expect(error).toMatchObject({ reason: "ActionFailed", blamed: [] });
  expect(String(error)).not.toMatch(/5ecret|accept/);
  expect(String(errors[0])).toContain("accept threw on the message that laptop sent at Mask");
});

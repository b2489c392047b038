/** Pins: devices that have heard different quorums go on from the one that a role names; a lie about it is blamed. */
import { describe, expect, it } from "vitest";
import { accepted, rejected, uncounted } from "../../../dsl/model/action.ts";
import type { AnyAccept, Collected } from "../../../dsl/model/action.ts";
import { Pinned } from "../../../dsl/model/pinned.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { verifyEvidence } from "../../../runtime/index.ts";
import { evidenceOn } from "../../../runtime/monitor/evidence.ts";
import { deliver, forge } from "../forge.ts";
import { networkOf, orderOf, untilOverAll } from "../network.ts";
import {
  Said,
  again,
  compute,
  gather,
  hear,
  loop,
  offer,
  say,
  scriptOf,
  select,
  sessionOf,
} from "../scripts.ts";
import { errorOf, found, outcomeOf, stageOf, untilOver } from "../stage.ts";

interface Known {
  readonly Vote: Collected<{ readonly text: string }>;
}

const crowd = ["bob", "carol", "dave"];
const pinned = { label: "Pin", event: Pinned, pins: "Vote" } as const;
const vote = say("Vote", ({ self }: { readonly self: string }) => ({ text: `of ${self}` }));
const names = ({ Vote }: Known) => Vote.map(({ author }) => author);
const honest = ({ Vote }: Known) => Vote.map(({ hash }) => hash);

type Pin = (known: Known) => readonly string[];

/** Waits for two votes and names those that it has; or says what `payload` makes of them. */
function chair(payload: Pin = honest, accept?: AnyAccept): Script {
  const pin: ScriptNode = { instruction: "WriteToLedger", ...pinned, payload };
  return scriptOf("chair", say("Open", "now"), gather("Vote", "crowd", 2, accept), pin);
}

function member(accept?: AnyAccept): Script {
  const pin: ScriptNode = { instruction: "AwaitEvent", from: "chair", ...pinned, within: 20 };
  const votes = gather("Vote", "crowd", 2, accept);
  return scriptOf("crowd", hear("Open", "chair"), vote, votes, compute("Seen", names), pin);
}

function scene() {
  const stage = stageOf(4, "own");
  return { stage, session: sessionOf(stage.roster, { chair: "alice", crowd }) };
}

/** The same in two turns, each with votes and a pin of its own. */
function inTurns(payload: Pin) {
  const decide = ({ turn }: { readonly turn: number }) => (turn < 1 ? "More" : "Stop");
  const pin: ScriptNode = { instruction: "WriteToLedger", ...pinned, payload };
  const wait: ScriptNode = { instruction: "AwaitEvent", from: "chair", ...pinned, within: 20 };
  const goOn = select({ More: [say("More", ""), again("Turn")], Stop: [say("Stop", "")] }, decide);
  const hearOn = offer("chair", {
    More: [hear("More", "chair"), again("Turn")],
    Stop: [hear("Stop", "chair")],
  });
  const end: ScriptNode = { instruction: "Return", label: "Pin" };
  return {
    chair: scriptOf("chair", loop("Turn", 2, gather("Vote", "crowd", 2), pin, goOn), end),
    crowd: scriptOf("crowd", loop("Turn", 2, vote, gather("Vote", "crowd", 2), wait, hearOn), end),
  };
}

/** How all end where events arrive in the order of `seed`: the chair, then the crowd. */
async function play(
  seed: number,
  scripts: { readonly chair: Script; readonly crowd: Script },
  { stage, session } = scene(),
) {
  const network = networkOf(stage);
  const ends = ["alice", ...crowd].map((device) => {
    const script = device === "alice" ? scripts.chair : scripts.crowd;
    return stage.play({ script, scripts, session, device });
  });
  await untilOverAll(stage, network, orderOf(seed));
  return Promise.all(ends);
}

it("gives all the same, whatever each had heard", async () => {
  const views = new Set<boolean>();
  for (let seed = 0; seed < 20; seed += 1) {
    const [first, ...others] = (await play(seed, { chair: chair(), crowd: member() })).map(
      outcomeOf,
    );
    const Vote = first?.result as Known["Vote"];
    const voters = names({ Vote });
    expect(Vote.map(({ payload }) => payload.text)).toEqual(voters.map((name) => `of ${name}`));
    for (const { result, facts, blamed } of others) {
      expect(result).toEqual(Vote);
      expect(blamed).toEqual([]);
      views.add(String(facts["Seen"]) === String(voters));
    }
  }
  expect(views).toEqual(new Set([true, false]));
});

it("says the same when its author runs again, whatever that has heard since", async () => {
  const views = new Set<boolean>();
  for (let seed = 0; seed < 5; seed += 1) {
    const world = scene();
    const scripts = { chair: chair(), crowd: member() };
    const [first] = await play(seed, scripts, world);
    const { stage, session } = world;
    const part = stage.play({ script: scripts.chair, scripts, session, device: "alice" });
    await untilOver(stage);
    const { result, facts } = outcomeOf(await part);
    expect(result).toEqual(outcomeOf(first).result);
    views.add((facts["Vote"] as Known["Vote"]).length === 2);
  }
  expect(views).toContain(false);
});

it("is of the votes of the turn in which its branch is taken, though it was waited for before", async () => {
  const decide = ({ turn }: { readonly turn: number }) => (turn < 1 ? "More" : "Pin");
  const pin: ScriptNode = { instruction: "WriteToLedger", ...pinned, payload: honest };
  const wait: ScriptNode = { instruction: "AwaitEvent", from: "chair", ...pinned, within: 20 };
  const goOn = select({ More: [say("More", ""), again("Turn")], Pin: [pin] }, decide);
  const hearOn = offer("chair", { More: [hear("More", "chair"), again("Turn")], Pin: [wait] });
  const votes = gather("Vote", "crowd", 2);
  const end: ScriptNode = { instruction: "Return", label: "Pin" };
  const ends = await play(1, {
    chair: scriptOf("chair", loop("Turn", 2, votes, goOn), end),
    crowd: scriptOf("crowd", loop("Turn", 2, vote, votes, hearOn), end),
  });
  const [first, ...others] = ends.map((ending) => outcomeOf(ending).result);
  expect(first).toHaveLength(2);
  expect(others).toEqual([first, first, first]);
});

it("is of the votes of its own turn", async () => {
  const votes: (readonly string[])[] = [];
  const note = (known: Known) => votes[votes.push(honest(known)) - 1] ?? [];
  const [first, ...others] = (await play(1, inTurns(note))).map(outcomeOf);
  expect(votes).toHaveLength(2);
  expect(honest({ Vote: first?.result as Known["Vote"] })).toEqual(votes[1]);
  for (const { result } of others) expect(result).toEqual(first?.result);
  let old: readonly string[] | undefined;
  const [, ...misled] = await play(
    1,
    inTurns((known) => (old ??= honest(known))),
  );
  for (const end of misled) {
    expect(errorOf(end).blamed).toMatchObject([{ device: "alice", reason: "NotToPin" }]);
  }
});

describe("a pin puts the blame on its author where it names", () => {
  const first = ({ Vote }: Known) => Vote[0]?.hash ?? "";
  it.each<[string, Pin, number]>([
    ["too few events", (known) => [first(known)], 1],
    ["none", () => [], 1],
    ["one twice", (known) => [first(known), first(known)], 2],
    ["what nobody wrote", (known) => [first(known), "0".repeat(64)], 1],
  ])("%s", async (_, lie, evidence) => {
    const [, ...others] = await play(1, { chair: chair(lie), crowd: member() });
    for (const end of others) {
      const { blamed } = errorOf(end);
      expect(blamed).toMatchObject([{ device: "alice", reason: "NotToPin" }]);
      expect(blamed[0]?.evidence).toHaveLength(evidence);
    }
  });

  it("too few, which the events prove to strangers, too", async () => {
    const world = scene();
    const scripts = { chair: chair((known) => [first(known)]), crowd: member() };
    await play(1, scripts, world);
    const { stage, session } = world;
    const evidence = evidenceOn(stage.ledger("bob"), session, scripts);
    const verdicts = evidence.map((each) =>
      verifyEvidence(each, { roster: stage.roster, scripts }),
    );
    expect(verdicts).toContainEqual(
      expect.objectContaining({ status: "proved", device: "alice", code: "NotToPin" }),
    );
  });

  it("another event than one of the collect", async () => {
    const world = scene();
    const { stage, session } = world;
    const open = () =>
      found(stage.ledger("alice").events({ session: session.id, step: "Open" })[0]).hash;
    const lie = chair((known) => [first(known), open()]);
    const [, ...others] = await play(1, { chair: lie, crowd: member() }, world);
    for (const end of others) {
      const [blame] = errorOf(end).blamed;
      expect(blame).toMatchObject({ device: "alice", reason: "NotToPin" });
      expect(blame?.evidence[1]).toBe(open());
    }
  });
});

it("names one version of what a voter has said twice, and all go on from that", async () => {
  const { stage, session } = scene();
  const scripts = { chair: chair(), crowd: member() };
  const honestDevices = ["alice", "carol", "dave"];
  const ends = honestDevices.map((device) =>
    stage.play({
      script: device === "alice" ? scripts.chair : scripts.crowd,
      scripts,
      session,
      device,
    }),
  );
  await stage.settle();
  const open = found(stage.ledger("alice").events({ session: session.id, step: "Open" })[0]);
  const bobs = (text: string) =>
    forge(stage.device("bob"), session, "Vote", Said, { text }, { parents: [open.hash] }).bytes;
  for (const device of ["carol", "dave"]) {
    deliver(stage.ledger("alice"), stage.ledger(device), session);
  }
  await stage.settle();
  const [carols] = stage.ledger("carol").events({ session: session.id, step: "Vote" });
  for (const bytes of [bobs("one"), found(carols).bytes]) stage.ledger("alice").append(bytes);
  for (const device of ["carol", "dave"]) stage.ledger(device).append(bobs("two"));
  while (stage.running() > 0) {
    await stage.settle();
    for (const from of honestDevices) {
      for (const to of honestDevices) deliver(stage.ledger(from), stage.ledger(to), session);
    }
    await stage.settle();
  }
  const [first, ...others] = (await Promise.all(ends)).map(outcomeOf);
  expect(first?.result).toMatchObject([
    { author: "bob", payload: { text: "one" } },
    { author: "carol" },
  ]);
  for (const { result, blamed } of others) {
    expect(result).toEqual(first?.result);
    expect(blamed).toMatchObject([{ device: "bob", reason: "Equivocation" }]);
  }
});

it("is given up where a device's own check refuses what it names, and its author is not to blame", async () => {
  const answers = { Bad: rejected("Bad", "it is bob's"), none: uncounted };
  for (const [reason, answer] of Object.entries(answers)) {
    const picky = (_: unknown, { author }: { readonly author: string }) =>
      author === "bob" ? answer : accepted;
    // Bob's and carol's votes are the first that the chair hears.
    const [, ...others] = await play(5, { chair: chair(), crowd: member(picky) });
    for (const end of others) {
      const { what, blamed } = errorOf(end);
      expect(what).toBe(
        "the pin includes an event of bob that this device's check of 'Vote' rejects",
      );
      expect(blamed).toMatchObject(reason === "none" ? [] : [{ device: "bob", reason }]);
    }
  }
});

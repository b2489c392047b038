/** An honest "no": it does not count, ends a wait that it makes hopeless, and blames nobody. */
import { beforeEach, describe, expect, it } from "vitest";
import { accepted, rejected, uncounted } from "../../../dsl/model/action.ts";
import type { AnyAccept, Contribution, Verdict } from "../../../dsl/model/action.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import type { Session } from "../../../runtime/index.ts";
import { abortedStep } from "../../../runtime/event/record.ts";
import { write } from "../forge.ts";
import { GaveUp, Said, gather, hear, offer, scriptOf, sessionOf } from "../scripts.ts";
import { errorOf, outcomeOf, stageOf, untilOver } from "../stage.ts";
import type { Ending, Stage } from "../stage.ts";

let stage: Stage;
let session: Session;

beforeEach(() => {
  stage = stageOf(4);
  session = sessionOf(stage.roster, { leader: "alice", crowd: ["bob", "carol", "dave"] });
});

const isYes = (({ text }: { readonly text: string }): Verdict =>
  text === "yes" ? accepted : text === "no" ? uncounted : rejected("Rude", text)) as AnyAccept;

const say = (device: string, text: string, step = "Votes") =>
  write(stage.ledger(device), stage.device(device), session, step, Said, { text });

const leave = (device: string) =>
  write(stage.ledger(device), stage.device(device), session, abortedStep("crowd"), GaveUp, {
    reason: "gone",
    blamed: [],
  });

const play = (...nodes: readonly ScriptNode[]) =>
  stage.play({ script: scriptOf("leader", ...nodes), session, device: "alice" });

const votes = (atLeast: number | "all"): ScriptNode => gather("Votes", "crowd", atLeast, isYes);
const optional = (atLeast: number | "all"): ScriptNode =>
  ({ ...votes(atLeast), onTimeout: "absent" }) as ScriptNode;

const votersOf = (ending: Ending): readonly string[] =>
  (outcomeOf(ending).result as readonly Contribution<unknown>[]).map(({ author }) => author);

describe("a no", () => {
  it("does not count, while the others are enough", async () => {
    const ending = play(votes(2));
    say("bob", "no");
    say("carol", "yes");
    await stage.settle();
    expect(stage.running()).toBe(1);
    say("dave", "yes");
    expect(votersOf(await ending)).toEqual(["carol", "dave"]);
    expect(outcomeOf(await ending).blamed).toEqual([]);
  });

  it("ends the session at once where the quorum cannot come any more, and blames nobody", async () => {
    const ending = play(votes(2));
    say("bob", "no");
    say("dave", "no");
    const error = errorOf(await ending);
    expect(error).toMatchObject({ code: "Aborted", blamed: [], where: { step: "Votes" } });
    expect(error.message).toBe(
      "protocol test, step Votes, role leader, device alice: only 1 of 3 devices can still contribute, " +
        "and 2 are needed: the contribution of bob, dave does not count. Check what the session has already done before you repeat it.",
    );
    expect(stage.clock.epoch()).toBe(0);
    const [record] = stage.ledger("alice").events({ session: session.id, type: GaveUp.name });
    expect(record?.payload).toMatchObject({ blamed: [] });
  });

  it("leaves the blame with those who broke a rule", async () => {
    say("bob", "no");
    say("dave", "shut up");
    const error = errorOf(await play(votes(2)));
    expect(error.blamed).toMatchObject([{ device: "dave", reason: "Rude" }]);
  });

  it("of the one device that is waited for is an answer, too", async () => {
    const answer = { code: "Aborted", blamed: [], what: "the contribution of bob does not count" };
    session = sessionOf(stage.roster, { leader: "alice", clerk: "bob" });
    say("bob", "no", "Word");
    expect(errorOf(await play(hear("Word", "clerk", isYes)))).toMatchObject(answer);
    session = sessionOf(stage.roster, { leader: "alice", clerk: "bob" }, { another: true });
    say("bob", "no", "Word");
    const branches = { Word: [hear("Word", "clerk", isYes)], Other: [hear("Other", "clerk")] };
    expect(errorOf(await play(offer("clerk", branches)))).toMatchObject(answer);
    expect(stage.clock.epoch()).toBe(0);
  });
});

describe("a wait that can do without", () => {
  it("goes on at once with what came, when the quorum cannot come any more", async () => {
    const ending = play(optional(2));
    say("bob", "yes");
    say("carol", "no");
    await stage.settle();
    expect(stage.running()).toBe(1);
    say("dave", "no");
    expect(votersOf(await ending)).toEqual(["bob"]);
    expect(stage.clock.epoch()).toBe(0);
  });

  it("counts those who left and those who said no together", async () => {
    leave("bob");
    say("carol", "no");
    expect(votersOf(await play(optional(2)))).toEqual([]);
    expect(stage.clock.epoch()).toBe(0);
  });

  it("of all ends with the first no, and waits for the others where somebody is merely gone", async () => {
    say("bob", "no");
    expect(votersOf(await play(optional("all")))).toEqual([]);
    session = sessionOf(stage.roster, session.participants, { another: true });
    leave("bob");
    say("carol", "yes");
    const ending = play(optional("all"));
    await stage.settle();
    expect(stage.running()).toBe(1);
    say("dave", "yes");
    expect(votersOf(await ending)).toEqual(["carol", "dave"]);
    expect(stage.clock.epoch()).toBe(0);
  });
});

it("does not make devices go on from different sets of all", async () => {
  // Each device has a check of its own: bob takes every word, carol only a yes.
  session = sessionOf(stage.roster, { crowd: ["alice", "dave"], judge: ["bob", "carol"] });
  const judge = (device: string, accept: AnyAccept) =>
    stage.play({
      script: scriptOf("judge", gather("Votes", "crowd", "all", accept)),
      session,
      device,
    });
  const [all, few] = [judge("bob", () => accepted), judge("carol", isYes)];
  say("alice", "yes");
  say("dave", "no");
  await untilOver(stage);
  expect(votersOf(await all)).toEqual(["alice", "dave"]);
  expect(errorOf(await few)).toMatchObject({ code: "Aborted", blamed: [] });
});

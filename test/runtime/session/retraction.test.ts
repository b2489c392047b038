/** A role that runs while events are taken back: it goes on as one that never had them. */
import { beforeEach, describe, expect, it } from "vitest";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import type { Contribution } from "../../../dsl/model/action.ts";
import { amendConstitution } from "../../../runtime/account/amendment.ts";
import { plainConstitution } from "../../../runtime/account/constitution.ts";
import type { Session } from "../../../runtime/index.ts";
import type { EventBody } from "../../../runtime/event/envelope.ts";
import { voteEvent } from "../../../runtime/membership/propose.ts";
import { CausalPast } from "../../../runtime/session/role/causal-past.ts";
import { forge, write } from "../forge.ts";
import { Said, gather, scriptOf, sessionOf } from "../scripts.ts";
import { errorOf, makeDevice, outcomeOf, stageOf, untilOver, votesOfAlice } from "../stage.ts";
import type { Ending, Stage } from "../stage.ts";

const crowd = ["bob", "carol", "dave"];

let stage: Stage;
let session: Session;

beforeEach(() => {
  stage = stageOf(4);
  session = sessionOf(stage.roster, { leader: "alice", crowd });
});

const ledger = () => stage.ledger("alice");

/** What an account's devices vote for that takes one of them out; of what it wrote, this counts. */
function remove(device: string, last?: { readonly hash: string }): void {
  const { constitution } = ledger().state;
  const next = amendConstitution(constitution, { remove: [device] }, () =>
    [last?.hash ?? []].flat(),
  );
  const payload = { constitution: plainConstitution(next) };
  const id = "alice";
  const cast = voteEvent(ledger(), { id, voting: votesOfAlice }, "AdoptConstitution", payload, 9);
  expect(ledger().append(cast.bytes).status).toBe("admitted");
}

function vote(author: string, text: string, fields: Partial<EventBody> = {}) {
  const type: AnyEvent = Said;
  return write(ledger(), makeDevice(author), session, "Votes", type, { text }, fields);
}

const play = (atLeast: number) =>
  stage.play({
    script: scriptOf("leader", gather("Votes", "crowd", atLeast)),
    session,
    device: "alice",
  });

const authorsOf = (ending: Ending) =>
  (outcomeOf(ending).result as readonly Contribution<unknown>[]).map(({ author }) => author);

describe("a contribution that followed an event that is taken back", () => {
  const follow = () => {
    const note = write(
      ledger(),
      makeDevice("carol"),
      session,
      "Note",
      Said,
      { text: "!" },
      { epoch: 5 },
    );
    return { note, bob: vote("bob", "yes", { parents: [note.hash], epoch: 5 }) };
  };

  it("counts no more, and is no parent of what comes next", async () => {
    const { bob } = follow();
    const alice = play(2);
    await stage.settle();
    remove("carol");
    vote("dave", "yes", { parents: [] });
    await untilOver(stage);
    expect(errorOf(await alice).what).toContain("1 of 2 events arrived");
    const [own] = ledger().events({
      session: session.id,
      authors: ["alice"],
      step: "aborted.leader",
    });
    expect(own?.parents).not.toContain(bob.hash);
  });

  it("has a past that is not whole, until the event is here again", () => {
    const past = new CausalPast(ledger());
    const { note, bob } = follow();
    const stop = ledger().onRetract(({ hash }) => void past.forget(hash));
    expect(past.isComplete(bob)).toBe(true);
    remove("carol");
    expect(ledger().get(note.hash)).toBeUndefined();
    expect(past.isComplete(bob)).toBe(false);
    stop();
  });
});

describe("a contribution that is taken back", () => {
  it("wakes a wait that it alone stood in the way of", async () => {
    vote("bob", "yes");
    const first = vote("carol", "yes", { epoch: 2 });
    vote("carol", "no", { epoch: 6, parents: [first.hash] });
    const alice = play(2);
    await stage.settle();
    expect(stage.running()).toBe(1);
    remove("carol", first);
    await stage.settle();
    expect(stage.running()).toBe(0);
    expect(authorsOf(await alice)).toEqual(["bob", "carol"]);
  });

  it("is no longer on the ledger, and what is forged later in its name waits", async () => {
    const alice = play(2);
    vote("bob", "yes");
    await stage.settle();
    remove("carol");
    const late = forge(makeDevice("carol"), session, "Votes", Said, { text: "late" }, { epoch: 8 });
    expect(ledger().append(late.bytes)).toMatchObject({ reason: "NotAMember" });
    await untilOver(stage);
    expect(errorOf(await alice).code).toBe("Timeout");
  });
});

/** What depends on a session's parameters is looked at before anybody writes. */
import { expect, it } from "vitest";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import { Said, gather, say, scriptOf, sessionOf, sleep } from "../scripts.ts";
import { stageOf } from "../stage.ts";

const stage = stageOf(3);
const participants = { leader: "alice", crowd: ["bob", "carol"] };

/** What the device that starts the session is told; nothing may have been written. */
async function refusal(params: unknown, ...nodes: readonly ScriptNode[]) {
  const leader = scriptOf("leader", say("Ask", "?"), ...nodes);
  const session = sessionOf(stage.roster, participants, params);
  const { clock: time } = stage;
  const agent = new DeviceAgent({
    device: stage.device("alice"),
    ledger: stage.ledger("alice"),
    time,
  });
  const error: unknown = await agent
    .run(session, { leader }, {})
    .catch((reason: unknown) => reason);
  expect(stage.ledger("alice").events({ session: session.id })).toEqual([]);
  if (error instanceof ProtocolError) return error;
  throw new Error("the session began");
}

const loop = (atMost: number | string, ...steps: readonly ScriptNode[]): ScriptNode => ({
  instruction: "Loop",
  label: "Retry",
  atMost,
  steps: [...steps, { instruction: "Again", label: "Retry" }],
});

it("a quorum larger than its family", async () => {
  const error = await refusal({ quorum: 3 }, gather("Votes", "crowd", "quorum"));
  expect(error.message).toBe(
    "protocol test, step Votes, role leader: atLeast is 3 (from the parameter 'quorum'). " +
      "Give a whole number from 1 to 2, or name more crowd devices than 2.",
  );
});

it("no turns, and a span before now", async () => {
  const turns = await refusal({ tries: 0 }, loop("tries", sleep("Nap", 1)));
  expect(turns.what).toBe("atMost is 0 (from the parameter 'tries')");
  const wait = { label: "Votes", from: "crowd", event: Said, within: "patience" };
  const gathering: ScriptNode = { instruction: "AwaitThreshold", ...wait, atLeast: "all" };
  const span = await refusal({ patience: -1 }, gathering);
  expect(span.what).toBe("within is -1 (from the parameter 'patience')");
});

it("a function that fails in a later turn only, of the loop around it", async () => {
  const shorter = ({ turn }: { readonly turn: number }) => 3 - turn;
  const inner = loop(2, sleep("Nap", shorter));
  const error = await refusal({ tries: 5 }, loop("tries", inner, sleep("Rest", shorter)));
  expect(error).toMatchObject({
    what: "epochs is -1 (from its function, in iteration 4)",
    where: { step: "Rest" },
  });
});

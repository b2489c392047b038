/** A device that went off in the midst of a session: it is invited again, and goes on from the same. */
import { beforeEach, expect, it } from "vitest";
import { memorySecrets } from "../../../runtime/event/erasable.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import { hear, protocolOf, say, scriptOf, sleep } from "../scripts.ts";
import { found, pass, stageOf } from "../stage.ts";
import type { Stage } from "../stage.ts";

type Word = { readonly word: string };
type Players = { readonly leader: string; readonly other: string };

let stage: Stage;
let erasable = memorySecrets();
beforeEach(() => {
  [stage, erasable] = [stageOf(2), memorySecrets()];
});

const alice = () =>
  new DeviceAgent({
    device: { ...stage.device("alice"), erasable },
    ledger: stage.ledger("alice"),
    time: stage.clock,
  });

/** All that runs comes to nothing from now on; it is `epoch`, and what was on the disk is there. */
async function restart(epoch: number): Promise<DeviceAgent> {
  const before = stage.ledger("alice");
  stage = stageOf(2);
  await pass(stage, epoch);
  for (const session of before.sessions())
    for (const { bytes } of before.events({ session })) stage.ledger("alice").append(bytes);
  return alice();
}

const word = ({ device }: { readonly device: Word }) => ({ text: device.word });
function protocol(leader: Script, other: Script): Protocol<object, Players, Word, unknown> {
  const { name, digest, roles, scripts } = protocolOf({ leader, other });
  return { name, digest, roles, scripts };
}
const participants = { leader: "alice", other: "bob" };

const talk = protocol(
  scriptOf("leader", say("First", word), hear("Answer", "other"), say("Last", word)),
  scriptOf("other", hear("First", "leader"), say("Answer", "yes"), hear("Last", "leader")),
);
const listen = (session: ReturnType<DeviceAgent["start"]>["session"]) =>
  stage.play({ script: found(talk.scripts["other"]), session, device: "bob" });

it("with what it brought at first, whatever it brings then", async () => {
  const { session } = alice().start(talk, { participants, inputs: { word: "blue" } });
  await pass(stage, 1);
  const again = await restart(2);
  const invitation = await again.invitations(talk).next();
  expect(invitation).toMatchObject({ inputs: { word: "blue" } });
  const { result } = again.join(invitation, { inputs: { word: "red" } });
  void listen(session);
  expect(await result).toEqual({ text: "blue" });
});

it("with what it brings then, where it had said nothing", async () => {
  const silent = protocol(
    scriptOf("leader", hear("Question", "other"), say("First", word)),
    scriptOf("other", say("Question", "?"), hear("First", "leader")),
  );
  const { session } = alice().start(silent, { participants, inputs: { word: "blue" } });
  await pass(stage, 1);
  const again = await restart(2);
  const invitation = await again.invitations(silent).next();
  expect(invitation.inputs).toEqual({ word: "blue" });
  const { result } = again.join(invitation, { inputs: { word: "red" } });
  void stage.play({ script: found(silent.scripts["other"]), session, device: "bob" });
  expect(await result).toEqual({ text: "red" });
});

it("with the plain part of it, where it brought functions, too", async () => {
  const inputs = { word: "blue", ask: () => true };
  const { session } = alice().start(talk, { participants, inputs });
  await pass(stage, 1);
  const again = await restart(2);
  const invitation = await again.invitations(talk).next();
  expect(invitation.inputs).toBeUndefined();
  const { result } = again.join(invitation, { inputs: { ...inputs, word: "red" } });
  void listen(session);
  expect(await result).toEqual({ text: "blue" });
});

it("to the end of a pause that had begun, and not of another one", async () => {
  const resting = protocol(
    scriptOf("leader", sleep("Night", 10), say("First", word)),
    scriptOf("other", hear("First", "leader")),
  );
  alice().start(resting, { participants, inputs: { word: "blue" } });
  await pass(stage, 1);
  const again = await restart(6);
  const invitation = await again.invitations(resting).next();
  const { session } = again.join(invitation, { inputs: { word: "blue" } });
  await pass(stage, 6);
  const [first] = stage.ledger("alice").events({ session: session.id, step: "First" });
  expect(first?.epoch).toBe(10);
});

it("to save its result, where the others have ended the session meanwhile", async () => {
  const scripts = {
    speaker: scriptOf("speaker", say("First", "blue")),
    crowd: scriptOf("crowd", hear("First", "speaker")),
  };
  const { name, digest } = talk;
  const roles = { speaker: "one", crowd: "many" } as const;
  const speech = { name, digest, roles, scripts };
  const saved: unknown[] = [];
  const save = (result: unknown): Promise<void> => {
    saved.push(result);
    return new Promise(() => undefined);
  };
  const cast = { speaker: "bob", crowd: ["alice"] };
  const { session } = alice().start(speech, { participants: cast, save });
  void stage.play({ script: scripts.speaker, session, device: "bob" });
  await pass(stage, 1);
  const again = await restart(2);
  expect(stage.ledger("alice").state.session(session.id)?.status).toBe("Completed");
  const invitation = await again.invitations(speech).next();
  await again.join(invitation, { save: (result) => void saved.push(result) }).result;
  expect(saved).toEqual([{ text: "blue" }, { text: "blue" }]);
});

it("by the version of the choreography that the session is of, where it has two", async () => {
  const digest = "11".repeat(32);
  const asNew = ([role, script]: readonly [string, Script]) => [role, { ...script, digest }];
  const scripts: Readonly<Record<string, Script>> = Object.fromEntries(
    Object.entries(talk.scripts).map(asNew),
  );
  const next = { ...talk, digest, scripts };
  const { session } = alice().start(talk, { participants, inputs: { word: "blue" } });
  await pass(stage, 1);
  const again = await restart(2);
  const updated = again.invitations(next).next();
  const invitation = await again.invitations(talk).next();
  const { result } = again.join(invitation, { inputs: { word: "blue" } });
  void listen(session);
  expect(await result).toEqual({ text: "blue" });
  const other = again.start(next, { participants, inputs: { word: "green" } });
  await pass(stage, 1);
  const newest = (await restart(3)).invitations(next).next();
  expect((await newest).session.id).toBe(other.session.id);
  expect(await Promise.race([updated, Promise.resolve("none")])).toBe("none");
});

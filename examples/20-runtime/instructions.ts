/** Steps through a script that issues all eight basic instructions, and prints each with its result. */
import { ProtocolContext, localAgents } from "aura-choreography/runtime";
import { chair } from "./generated/poll.chair.ts";
import { poll } from "./generated/poll.protocol.ts";
import { newSession } from "./session.ts";

// These two instructions have no verb in the DSL. A script is plain data, so they can be added to a
// copy.
const script = {
  ...chair,
  steps: [
    { instruction: "GetCurrentEpoch", label: "Now" },
    { instruction: "GetLedgerState", label: "Position" },
    ...chair.steps,
  ],
} as const;

const [alice, ...peers] = localAgents("alice", "bob", "carol");
const participants = { chair: "alice", clerk: "bob", voter: ["bob", "carol"] };
const session = newSession(alice, poll.scripts, participants, {});

async function trace(): Promise<void> {
  const { device, ledger, time } = alice;
  const role = { session, script, scripts: poll.scripts, inputs: undefined };
  const context = await ProtocolContext.open({ ...role, device, ledger, time });
  for (let done = await context.step(); done !== undefined; done = await context.step()) {
    const { instruction, result } = done;
    if (instruction.kind !== "Compute") console.log(`${instruction.kind} -> ${result.kind}`);
  }
}

await Promise.all([trace(), ...peers.map((peer) => peer.run(session, poll.scripts, undefined))]);

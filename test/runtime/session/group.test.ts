/** Events of the group stand wherever others do: for all, for each of a family, sealed, and in what is called. */
import { describe, expect, it } from "vitest";
import { event } from "../../../dsl/model/event.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../../runtime/index.ts";
import { Simulation } from "../../../runtime/simulator/world/simulation.ts";
import { trialOf } from "../../../runtime/simulator/trial.ts";
import { Said, gather, hear, say, scriptOf } from "../scripts.ts";

const Decreed = event("Decreed", Said.schema, "threshold");
const decree = (node: ScriptNode): ScriptNode => ({ ...node, event: Decreed }) as ScriptNode;
const text = "so be it";
const within = 10;

/** The scripts of a chair and its crowd; what each makes known, and what stands on the ledger. */
async function play(chair: readonly ScriptNode[], crowd: readonly ScriptNode[]) {
  const simulation = new Simulation(1);
  simulation.addAccountWithDevices(["alice", "bob", "carol"]);
  const scripts = { chair: scriptOf("chair", ...chair), crowd: scriptOf("crowd", ...crowd) };
  const participants = { chair: "alice", crowd: ["bob", "carol"] };
  const roles = await simulation.start(trialOf({ scripts, begin: () => ({ participants }) }));
  const ends = await simulation.run(roles);
  for (const { error } of ends) if (error !== undefined) throw error;
  const { ledger } = simulation.device("alice");
  const events = ledger.sessions().flatMap((session) => ledger.events({ session }));
  return { results: ends.map(({ result }) => result), decreed: events.filter(isDecreed) };
}

const isDecreed = ({ type }: SignedEvent): boolean => type === "Decreed";

describe("an event of the group", () => {
  it("is for everyone", async () => {
    const { results, decreed } = await play(
      [decree(say("Word", text))],
      [decree(hear("Word", "chair"))],
    );
    expect(results).toEqual([{ text }, { text }, { text }]);
    expect(decreed.map(({ payload }) => payload)).toMatchObject([{ says: { text } }]);
  });

  it("is refused with its author's name if accept throws", async () => {
    const check = hear("Word", "chair", () => Promise.reject(new Error("no point")));
    await expect(play([decree(say("Word", text))], [decree(check)])).rejects.toThrow(
      /refused by bob.*accept threw on the message that alice sent at Word/,
    );
  });

  it("is written by each of a family", async () => {
    const { results, decreed } = await play(
      [decree(gather("Word", "crowd", "all"))],
      [decree(say("Word", text)), decree(gather("Word", "crowd", "all"))],
    );
    for (const result of results) {
      expect(result).toMatchObject([
        { author: "bob", payload: { text } },
        { author: "carol", payload: { text } },
      ]);
    }
    expect(decreed).toHaveLength(2);
  });

  it("is for each of a family, and sealed", async () => {
    const slot = { label: "Word", event: Decreed } as const;
    const payload = ({ to }: { readonly to: string }) => ({ text: to });
    const heard = { from: "chair", within, addressed: true, sealed: true } as const;
    const { results, decreed } = await play(
      [{ instruction: "WriteToLedger", ...slot, payload, toEach: "crowd", sealedTo: "crowd" }],
      [{ instruction: "AwaitEvent", ...slot, ...heard }],
    );
    expect(results.slice(1)).toEqual([{ text: "bob" }, { text: "carol" }]);
    expect(decreed.map((written) => written.payload)).toMatchObject([
      { says: { to: "bob" } },
      { says: { to: "carol" } },
    ]);
  });

  it("is part of what is called, where its key is that of the caller", async () => {
    const roles = { chair: "chair", crowd: "crowd" };
    const call = (script: Script): ScriptNode => {
      return { instruction: "RunSubProtocol", label: "Sub", script, roles, params: () => ({}) };
    };
    const { results, decreed } = await play(
      [call(scriptOf("chair", decree(say("Word", text))))],
      [call(scriptOf("crowd", decree(hear("Word", "chair"))))],
    );
    expect(results).toEqual([{ text }, { text }, { text }]);
    expect(decreed).toHaveLength(1);
  });
});

/** To cancel is to give up this device's roles, whatever they are doing. */
import { describe, expect, it } from "vitest";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { DeviceAgent, inProcessChannel, replicate } from "../../../runtime/index.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import { Simulation } from "../../../runtime/simulator/index.ts";
import { trialOf } from "../../../runtime/simulator/trial.ts";
import { compute, fork, gather, hear, say, scriptOf, sessionOf, sleep } from "../scripts.ts";
import { stageOf } from "../stage.ts";

const names = ["alice", "bob", "carol", "dave"];

interface Asked {
  readonly signal: AbortSignal;
}

async function worldOf(host: readonly ScriptNode[], voter: readonly ScriptNode[]) {
  const scripts = { host: scriptOf("host", ...host), voter: scriptOf("voter", ...voter) };
  const simulation = new Simulation(1);
  simulation.addAccountWithDevices(names);
  const roles = await simulation.start(
    trialOf({ scripts, begin: () => ({ participants: { host: "alice", voter: names.slice(1) } }) }),
  );
  const cancelAt = async (epoch: number, device: string, reason?: string) => {
    await simulation.advanceTime(epoch);
    roles.find(({ place }) => place.device === device)?.cancel(reason);
    const ends = await simulation.run(roles);
    return ends.map(({ error, result }) => error?.what ?? result);
  };
  return { simulation, cancelAt };
}

const nap = sleep("Nap", 40);
const tellAll = { host: [nap, say("Done", "done")], voter: [nap, hear("Done", "host")] };

describe("to cancel", () => {
  it("the role of one device ends the session, at once and with the reason", async () => {
    const { simulation, cancelAt } = await worldOf(tellAll.host, tellAll.voter);
    const [alice, ...others] = await cancelAt(5, "alice", "I did not ask for this");
    expect(alice).toBe("this device cancelled its part: I did not ask for this");
    const told = `the session was aborted by alice, for the reason "Aborted: ${String(alice)}"`;
    expect(others).toEqual([told, told, told]);
    expect(simulation.scheduler.epoch).toBe(5);
  });

  it("as a member of a family is to leave it", async () => {
    const { cancelAt } = await worldOf(tellAll.host, tellAll.voter);
    const done = { text: "done" };
    const left = "this device cancelled its part";
    expect(await cancelAt(5, "carol")).toEqual([done, done, left, done]);
  });

  it("reaches all blocks, and what waits for an answer", async () => {
    const stopped: string[] = [];
    const ask = (name: string) =>
      compute(name, ({ signal }: Asked) => {
        signal.addEventListener("abort", () => stopped.push(name));
        return new Promise<never>((_, reject) => {
          signal.addEventListener("abort", () => reject(new Error("closed")));
        });
      });
    const blocks = fork({ One: [ask("One")], Two: [ask("Two")], Nap: [nap] });
    const { simulation, cancelAt } = await worldOf([blocks, say("Done", "")], tellAll.voter);
    const [alice] = await cancelAt(3, "alice");
    expect(alice).toBe("this device cancelled its part");
    expect(stopped).toEqual(["One", "Two"]);
    expect(simulation.scheduler.epoch).toBe(3);
  });

  it("stays so when the device starts again", async () => {
    const { simulation, cancelAt } = await worldOf(tellAll.host, tellAll.voter);
    simulation.network.cut(["alice"], ["bob", "carol", "dave"]);
    const ending = cancelAt(5, "alice");
    simulation.crash("bob");
    simulation.restart("bob");
    expect((await ending)[0]).toBe("this device cancelled its part");
  });

  it("before the others have confirmed the result is to give it up", async () => {
    const vote = [say("Vote", ""), gather("Vote", "voter", "all")];
    const { simulation, cancelAt } = await worldOf([gather("Vote", "voter", "all")], vote);
    // Dave votes, and then hears of nobody: the others wait for his last word.
    simulation.network.cut(["alice", "bob", "carol"], ["dave"]);
    const [, bob] = await cancelAt(2, "bob");
    expect(bob).toBe("this device cancelled its part");
  });
});

describe("a signal given to a device's agent", () => {
  const clock = (stage: ReturnType<typeof stageOf>): TimeSource => stage.clock;

  it("gives up all of its roles, also where it fires before the session begins", async () => {
    const stage = stageOf(2, "own");
    const [near, far] = inProcessChannel();
    const links = [
      replicate(stage.ledger("alice"), near, "bob"),
      replicate(stage.ledger("bob"), far, "alice"),
    ];
    const session = sessionOf(stage.roster, { host: "alice", voter: ["alice", "bob"] });
    const scripts = {
      host: scriptOf("host", ...tellAll.host),
      voter: scriptOf("voter", ...tellAll.voter),
    };
    const run = (id: string, signal?: AbortSignal) => {
      const world = { device: stage.device(id), ledger: stage.ledger(id), time: clock(stage) };
      return new DeviceAgent(world).run(session, scripts, {}, signal);
    };
    const bob = run("bob");
    const alice = run("alice", AbortSignal.abort("not today"));
    await expect(alice).rejects.toMatchObject({
      code: "Aborted",
      what: "this device cancelled its part: not today",
      where: { step: "opened" },
    });
    await expect(bob).rejects.toMatchObject({ code: "Aborted" });
    const steps = stage.ledger("alice").events({ session: session.id, authors: ["alice"] });
    expect(steps.map(({ step }) => step)).toEqual(["opened", "aborted.host", "aborted.voter"]);
    for (const link of links) link.close();
  });
});

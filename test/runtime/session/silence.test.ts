/** Actions that take long: the role hears the others meanwhile, and goes on without its own part of a collect. */
import { describe, expect, it } from "vitest";
import type { Contribution } from "../../../dsl/model/action.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { Simulation } from "../../../runtime/simulator/index.ts";
import { trialOf } from "../../../runtime/simulator/trial.ts";
import type { Session, TimeSource } from "../../../runtime/index.ts";
import { faultsOf } from "../monitor/conforming.ts";
import { found } from "../stage.ts";
import { compute, gather, hear, say, scriptOf } from "../scripts.ts";

interface Asked {
  readonly device: Person;
  readonly signal: AbortSignal;
}

/** Answers a question, sooner or later; `onStop` is told when the answer is not wanted any more. */
interface Person {
  readonly answer: (signal: AbortSignal) => Promise<{ readonly text: string }>;
}

const think = ({ device, signal }: Asked) => device.answer(signal);
const votersOf = ({ Vote }: { readonly Vote: readonly Contribution<unknown>[] }) =>
  Vote.map(({ author }) => author).join(" ");

const names = ["alice", "bob", "carol", "dave"];

interface Setting {
  readonly vote: ScriptNode;
  /** Epochs that each person thinks; one that is not named never answers. */
  readonly thinks: Readonly<Record<string, number>>;
  /** Somebody whose action does not care for its signal. */
  readonly deaf?: string;
  /** The step after whose event dave's device loses power, once. */
  readonly losesPowerAt?: string;
}

/** The host asks, the voters vote when they have thought, and each says goodbye. */
async function worldOf({ vote, thinks, deaf, losesPowerAt }: Setting) {
  const log: string[] = [];
  const person = (id: string, time: TimeSource): Person => ({
    answer: (signal) =>
      new Promise((resolve, reject) => {
        const epochs = thinks[id];
        if (epochs === 0) resolve({ text: "yes" });
        else if (epochs !== undefined) {
          time.at(time.epoch() + epochs, () => resolve({ text: "yes" }));
        }
        signal.addEventListener("abort", () => {
          log.push(`${id} stops at ${time.epoch()}`);
          if (id !== deaf) reject(new Error("the dialogue was closed"));
        });
      }),
  });
  const bye = [say("Bye", "bye"), gather("Bye", "voter", "all")];
  const count = compute("Count", votersOf);
  const scripts = {
    host: scriptOf("host", say("Ask", "tea?"), vote, gather("Bye", "voter", "all"), count),
    voter: scriptOf("voter", hear("Ask", "host"), say("Vote", think), vote, ...bye, count),
  };
  const trial = trialOf({
    scripts,
    begin: () => ({ inputs: ({ id }, time) => person(id, time) }),
  });
  const sessions: Session[] = [];
  let hasPower = true;
  const simulation: Simulation = new Simulation(1, {
    notice: ({ device, step, kind }) => {
      if (device !== "dave" || kind !== "wrote" || step !== losesPowerAt || !hasPower) return;
      hasPower = false;
      simulation.crash(device);
    },
    scriptOf: (script, _device, session) => {
      sessions.push(session);
      return script;
    },
  });
  simulation.addAccountWithDevices(names);
  const roles = await simulation.start(trial);
  /** How all ended, where no device finds a fault with any other. */
  const run = async (): Promise<readonly unknown[]> => {
    const ends = await simulation.run(roles);
    await simulation.heal();
    for (const { ledger } of simulation.devices) {
      expect(faultsOf(ledger, found(sessions[0]), scripts)).toEqual([]);
    }
    expect(ends.flatMap(({ blamed, error }) => blamed ?? error?.blamed ?? [])).toEqual([]);
    return ends.map(({ error, result }) => error?.what ?? result);
  };
  return { simulation, log, roles, run };
}

const two = gather("Vote", "voter", 2);
const late = { ...gather("Vote", "voter", "all"), onTimeout: "absent" } as ScriptNode;
const all = gather("Vote", "voter", "all");

describe("a person who thinks for long", () => {
  it("is gone on without once the others are enough, and takes part in the next step", async () => {
    const { run, log } = await worldOf({ vote: two, thinks: { bob: 1, carol: 3 } });
    expect(await run()).toEqual(names.map(() => "bob carol"));
    expect(log).toEqual(["bob stops at 1", "carol stops at 3", "dave stops at 3"]);
  });

  it("is gone on without at the deadline, which is that of the others", async () => {
    const { run, log, simulation } = await worldOf({ vote: late, thinks: { bob: 9, carol: 11 } });
    expect(await run()).toEqual(names.map(() => "bob"));
    expect(log).toEqual(["bob stops at 9", "carol stops at 10", "dave stops at 10"]);
    expect(simulation.scheduler.epoch).toBeLessThan(12);
  });

  it("does not hold up its role where its action does not listen", async () => {
    const { run } = await worldOf({
      vote: two,
      thinks: { bob: 1, carol: 3, dave: 6 },
      deaf: "dave",
    });
    expect(await run()).toEqual(names.map(() => "bob carol"));
  });

  it("is waited for where all are, until the others give the session up", async () => {
    const { run, log } = await worldOf({ vote: all, thinks: { bob: 1, carol: 3 } });
    const [alice, , , dave] = await run();
    expect(alice).toContain("not heard from: dave");
    expect(dave).toContain("the session was aborted by alice");
    expect(log.at(-1)).toBe("dave stops at 10");
  });

  it("has gone on for good, though its device starts again and has the answer at hand", async () => {
    const thinks: Record<string, number> = { bob: 1, carol: 2 };
    const world = await worldOf({ vote: two, thinks, losesPowerAt: "Bye" });
    await world.simulation.advanceTime(3);
    expect(world.simulation.device("dave").state).toBe("off");
    thinks["dave"] = 0;
    world.simulation.restart("dave");
    expect(await world.run()).toEqual(names.map(() => "bob carol"));
    expect(world.log.filter((line) => line.startsWith("dave"))).toEqual(["dave stops at 2"]);
  });

  it("is asked again after a restart where the step is still open", async () => {
    const world = await worldOf({ vote: two, thinks: { bob: 1, dave: 3 } });
    await world.simulation.advanceTime(2);
    world.simulation.crash("dave");
    world.simulation.restart("dave");
    expect(await world.run()).toEqual(names.map(() => "bob dave"));
    const stops = ["bob stops at 1", "carol stops at 5", "dave stops at 5"];
    expect(world.log.toSorted()).toEqual(stops);
  });
});

const missing = { within: 10, onTimeout: "absent" } as const;
const toEach = { ...say("Word", think), ...missing, toEach: "guest" };
const told = { ...hear("Word", "host"), ...missing };

it.each<[string, ScriptNode, readonly ScriptNode[]]>([
  ["all", { ...say("Word", think), ...missing }, [told]],
  ["each", toEach, [{ ...told, addressed: true } as ScriptNode]],
])("whoever does not say to %s in time what may be missing goes on", async (_, word, hears) => {
  const scripts = {
    host: scriptOf("host", word, say("Bye", "bye")),
    guest: scriptOf("guest", ...hears, hear("Bye", "host")),
  };
  const simulation = new Simulation(1);
  simulation.addAccountWithDevices(names);
  const stopped: boolean[] = [];
  const person: Person = {
    answer: (signal) =>
      new Promise((_resolve, reject) => {
        signal.addEventListener("abort", () => {
          stopped.push(true);
          reject(new Error("the dialogue was closed"));
        });
      }),
  };
  const participants = { host: "alice", guest: ["bob", "carol", "dave"] };
  const begin = () => ({ participants, inputs: () => person });
  const ends = await simulation.run(await simulation.start(trialOf({ scripts, begin })));
  expect(ends.map(({ result, blamed }) => [result, blamed])).toEqual(
    names.map(() => [{ text: "bye" }, []]),
  );
  expect(stopped).toEqual([true]);
  expect(simulation.scheduler.epoch).toBeLessThan(12);
});

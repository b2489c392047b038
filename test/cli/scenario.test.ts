/** Scenarios in TOML: what they say, and what is said of those that are wrong. */
import { afterAll, describe, expect, it } from "vitest";
import { loadTrial } from "../../cli/loading/load.ts";
import {
  readScenario,
  scenarioAt,
  decodeScenario,
  encodeScenario,
} from "../../cli/loading/scenario-text.ts";
import type { ScenarioFile } from "../../cli/loading/scenario-text.ts";
import { swarm } from "../../runtime/simulator/index.ts";
import { workbench } from "../codegen/workbench.ts";

const scenariosOf = (file: ScenarioFile) =>
  Array.from({ length: file.runs }, (_, run) => scenarioAt(file, run));
const bench = workbench();
afterAll(() => bench.close());

const short = `
name = "all is well"
protocol = "../p"
devices = ["alice", "bob", "carol"]
threshold = 2
expect.end = "result"
`;

function read(text: string) {
  bench.write("scenarios/one.toml", text);
  return readScenario("scenarios/one.toml", bench.folder);
}

describe("a scenario", () => {
  it("needs only what is particular to it", async () => {
    const file = read(short);
    const world = {
      devices: ["alice", "bob", "carol"],
      threshold: 2,
      seed: 1,
      strategy: "random",
      network: {},
      faults: [],
      healed: 60,
    };
    const expected = { end: "result", blamed: [] };
    expect(file).toEqual({
      ...world,
      name: "all is well",
      protocol: "p",
      runs: 1,
      expect: expected,
    });
    expect(scenariosOf(file)).toEqual([world]);
    const script = `{ protocol: "p", role: "a", digest: "", steps: [] }`;
    bench.write("p/trial.ts", `export const trial = { scripts: { a: ${script} } };`);
    const { scripts } = await loadTrial(file.protocol, bench.folder);
    expect(Object.keys(scripts)).toEqual(["a"]);
  });

  it("has a network and faults, and runs with several seeds", () => {
    const file = read(`${short}
      runs = 2
      expect.blamed = ["carol"]
      [network]
      latency = [2, 2]
      loss = 0.1
      [[faults]]
      kind = "crash"
      devices = ["bob"]
      at = 4
      until = 8
      [[faults]]
      kind = "corrupt"
      devices = ["carol"]
      step = "Reveal"`);
    expect(file.expect.blamed).toEqual(["carol"]);
    const [first, second, ...others] = scenariosOf(file);
    expect(others).toEqual([]);
    expect(first).toMatchObject({
      seed: 1,
      network: { latency: [2, 2], loss: 0.1 },
      faults: [
        { kind: "crash", devices: ["bob"], at: 4, until: 8 },
        { kind: "corrupt", devices: ["carol"], at: 0, step: "Reveal" },
      ],
    });
    expect(second).toEqual({ ...first, seed: "1.1" });
  });

  it("is one word for a command line, and the same again", () => {
    const { 0: scenario = swarm(1) } = scenariosOf(read(short));
    for (const each of [scenario, swarm(7), { ...swarm(8), schedule: [0, 0, 3] }]) {
      expect(encodeScenario(each)).toMatch(/^[\w-]+$/);
      expect(decodeScenario(encodeScenario(each))).toEqual(each);
    }
    for (const wrong of ["", "nonsense", encodeScenario({ ...scenario, threshold: 4 })]) {
      expect(() => decodeScenario(wrong)).toThrow(/^--replay: /);
    }
  });
});

describe("a wrong scenario", () => {
  it.each([
    ["is no TOML", "name = ", /^scenarios\/one.toml:1:8: Invalid TOML/],
    ["lacks a name", short.replace(/name.*/, ""), /one.toml: name: this field is missing/],
    ["misspells a field", short.replace("name", "nam"), /one.toml: nam: there is no such field/],
    [
      "misspells an option",
      `${short}network.los = 1`,
      /one.toml: network.los: there is no such field/,
    ],
    ["has a loss above 1", `${short}network.loss = 2`, /one.toml: network.loss: .*<=1/],
    ["has a latency backwards", `${short}network.latency = [5, 1]`, /network.latency: the minimum/],
    [
      "has too high a threshold",
      short.replace("= 2", "= 4"),
      /threshold: exceeds the number of devices/,
    ],
    ["blames a stranger", `${short}expect.blamed = ["dave"]`, /devices: there is no 'dave'/],
    [
      "has a fault of a stranger",
      `${short}faults = [{ kind = "crash", devices = ["dave"], at = 1 }]`,
      /devices: there is no 'dave'/,
    ],
    [
      "has a delay of no step",
      `${short}faults = [{ kind = "delay", devices = ["bob"] }]`,
      /faults.0: aim: a delay needs the step/,
    ],
    [
      "has a crash that waits for a step",
      `${short}faults = [{ kind = "crash", devices = ["bob"], step = "Reveal" }]`,
      /faults.0: step: only mute and corrupt/,
    ],
    ["is not there", undefined, /^nowhere.toml does not exist/],
  ])("%s", (_, text, what) => {
    const reading = () =>
      text === undefined ? readScenario("nowhere.toml", bench.folder) : read(text);
    expect(reading).toThrow(expect.objectContaining({ code: "InvalidInput" }));
    expect(reading).toThrow(what);
  });
});

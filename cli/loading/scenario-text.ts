/**
 * The two text forms of a simulator scenario (one run's devices, faults and schedule): TOML files
 * that people write, and compact replay codes for the command line.
 */
import { dirname, isAbsolute, join } from "node:path";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { TomlError, parse } from "smol-toml";
import * as v from "valibot";
import { lookUp, requireText } from "../../codegen/files/text-file.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { DEVICE_ID } from "../../runtime/event/envelope.ts";
import { faultKinds, healthyIn } from "../../runtime/simulator/runs/scenario.ts";
import { strategyNames } from "../../runtime/simulator/world/strategies.ts";
import type { Scenario, Trial } from "../../runtime/simulator/index.ts";
import type { RunScenario } from "../../runtime/simulator/runs/run-scenario.ts";
import { writtenSteps } from "../../runtime/simulator/runs/aims.ts";
import { isBuiltIn } from "./built-in.ts";
import { MAX_DEVICES, MAX_RUNS } from "../flags/parsers.ts";

const MAX_EPOCH = 100_000_000;
const MAX_REPLAY_BYTES = 2 ** 24;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(1));
const epoch = v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(MAX_EPOCH));
const probability = v.pipe(v.number(), v.minValue(0), v.maxValue(1));
const devices = v.pipe(
  v.array(
    v.pipe(
      v.string(),
      v.regex(DEVICE_ID, "a name has up to 32 lower-case letters, digits and hyphens"),
    ),
  ),
  v.minLength(1),
  v.maxLength(MAX_DEVICES),
  v.check((names) => new Set(names).size === names.length, "a device is listed twice"),
);

/** An inclusive range of epochs. */
const range = v.pipe(
  v.tuple([epoch, epoch]),
  v.check(([least, most]) => least <= most, "the minimum must not exceed the maximum"),
);

const network = v.strictObject({
  latency: v.exactOptional(range),
  loss: v.exactOptional(probability),
  duplicates: v.exactOptional(probability),
  capacity: v.exactOptional(count),
});

/**
 * The schema of an injected fault. It lasts from epoch `at` to `until`, and by default forever.
 * `by` is the offset of a `clock` fault, in epochs. `step` starts a `mute` or `corrupt` fault when
 * that step is sent. `aim` starts any fault at a step, given by label or index, and can keep it
 * active until a number of `deadlines` have passed.
 */
const fault = v.pipe(
  v.strictObject({
    kind: v.picklist(faultKinds),
    devices,
    at: v.optional(epoch, 0),
    until: v.exactOptional(epoch),
    by: v.exactOptional(
      v.pipe(v.number(), v.safeInteger(), v.minValue(-MAX_EPOCH), v.maxValue(MAX_EPOCH)),
    ),
    step: v.exactOptional(v.string()),
    aim: v.exactOptional(
      v.strictObject({
        step: v.union([v.string(), epoch]),
        iteration: v.exactOptional(epoch),
        on: v.exactOptional(v.picklist(["write", "receive"])),
        deadlines: v.exactOptional(epoch),
      }),
    ),
  }),
  v.check(
    ({ kind, aim }) => kind !== "delay" || aim !== undefined,
    "aim: a delay needs the step whose events are late",
  ),
  v.check(
    ({ step, aim }) => step === undefined || aim === undefined,
    "aim: give either step or aim",
  ),
  v.check(
    ({ kind, step }) => step === undefined || kind === "mute" || kind === "corrupt",
    "step: only mute and corrupt faults take a step; others take an aim",
  ),
);

/**
 * The schemas of a scenario's fields. Fields that have a default are optional. `healed` is the
 * epoch from which the network has no faults. `schedule` lists recorded scheduling decisions, which
 * override `strategy`.
 */
const fields = {
  seed: v.optional(v.union([v.string(), v.number()]), 1),
  devices,
  threshold: count,
  healed: v.optional(epoch, 60),
  strategy: v.optional(v.picklist(strategyNames), "random"),
  network: v.optional(network, {}),
  faults: v.optional(v.array(fault), []),
  schedule: v.exactOptional(v.array(epoch)),
};

const scenarioShape = v.strictObject(fields);

const fileShape = v.strictObject({
  ...fields,
  name: v.string(),
  /** The protocol's path as `loadTrial` takes it, relative to the scenario file's folder. */
  protocol: v.string(),
  /** The number of runs, each with a different seed. */
  runs: v.optional(v.pipe(count, v.maxValue(MAX_RUNS)), 1),
  expect: v.strictObject({
    /** The expected outcome of every non-faulty device. */
    end: v.picklist(["result", "abort"]),
    /** The exact set of devices that are expected to be blamed. */
    blamed: v.optional(v.array(v.string()), []),
  }),
});

export type ScenarioFile = v.InferOutput<typeof fileShape>;

/** Describes an inconsistency between a scenario's fields, or returns "" if there is none. */
function inconsistencyIn(scenario: Scenario, blamed: readonly string[] = []): string {
  const { devices: all, threshold, faults } = scenario;
  if (threshold > all.length) return "threshold: exceeds the number of devices";
  const named = [...faults.flatMap((each) => each.devices), ...blamed];
  const unknownDevices = named.filter((each) => !all.includes(each));
  return unknownDevices.length === 0 ? "" : `devices: there is no '${unknownDevices.join("', '")}'`;
}

/**
 * Reads and validates a TOML scenario file.
 * @param path relative to `cwd`. The returned `protocol` path is also relative to `cwd`
 * @throws ProtocolError `InvalidInput` naming the line or field that is wrong
 */
export function readScenario(path: string, cwd: string): ScenarioFile {
  if (lookUp(path, cwd) === undefined) throw malformed(`${path} does not exist`, "Name a scenario");
  const text = requireText(path, cwd);
  const read = parseOrThrow(fileShape, parseToml(text, path), path);
  const inconsistency = inconsistencyIn(read, read.expect.blamed);
  if (inconsistency !== "") throw malformed(`${path}: ${inconsistency}`);
  const protocol = read.protocol.replaceAll("\\", "/");
  const isRelative = !isAbsolute(protocol) && !isBuiltIn(protocol);
  return { ...read, protocol: isRelative ? join(dirname(path), protocol) : protocol };
}

/**
 * Checks that each fault names a step that some role sends. Otherwise the fault would never be
 * injected.
 * @throws ProtocolError `InvalidInput` if the scripts of `trial` send no such step
 */
export function requireKnownSteps(
  { faults }: ScenarioFile,
  { scripts }: Trial,
  path: string,
): void {
  const labels = writtenSteps(scripts);
  const unknownStep = faults
    .map(({ step, aim }) => step ?? aim?.step)
    .find((step) => typeof step === "string" && !labels.includes(step));
  if (unknownStep === undefined) return;
  throw malformed(
    `${path}: step: nobody writes '${unknownStep}'`,
    `Name one of ${labels.join(", ")}`,
  );
}

/** Returns the scenario for one of the file's runs. The runs differ only in their seeds. */
export function scenarioAt(read: ScenarioFile, run: number): Scenario {
  const { name: _name, protocol: _protocol, runs: _runs, expect: _expect, seed, ...rest } = read;
  return { ...rest, seed: run === 0 ? seed : `${seed}.${run}` };
}

/**
 * Wraps `run` so that an unexpected outcome or blame is reported as a violation of the property
 * "expectation".
 */
export function withExpectation(
  { end, blamed }: ScenarioFile["expect"],
  run: RunScenario,
): RunScenario {
  return async (scenario) => {
    const report = await run(scenario);
    const healthy = healthyIn(scenario);
    const wrongEndings = report.ends
      .filter(({ device }) => healthy.includes(device))
      .filter(({ error }) => (error === undefined) !== (end === "result"));
    const unexpected = [
      ...wrongEndings.map(
        ({ device, error }) =>
          `${device} ended with ${error?.message.replace(/\.$/, "") ?? "a result"}`,
      ),
      ...(blamed.toSorted().join() === report.blamed.join()
        ? []
        : [
            `blamed: ${report.blamed.join(", ") || "nobody"}, not ${blamed.join(", ") || "nobody"}`,
          ]),
    ].map((what) => ({ property: "expectation", what }));
    return { ...report, broken: [...report.broken, ...unexpected] };
  };
}

/**
 * A preset DEFLATE dictionary of common scenario text, which keeps replay codes short. Changing it
 * would make all existing codes unreadable.
 */
const dictionary = Buffer.from(
  `"kind":"partition""kind":"pause""kind":"mute""kind":"corrupt","devices":["alice"],"at":0,"until":` +
    `,"devices":["alice","bob","carol"],"threshold":2,"healed":0,"strategy":"in-order",` +
    `"network":{},"faults":[],"schedule":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0`,
);

/** Encodes a scenario as a replay code, which {@link decodeScenario} reads. */
export function encodeScenario(scenario: Scenario): string {
  // Parsing puts the fields in a fixed order, so that equal scenarios get equal codes.
  const text = JSON.stringify(v.parse(scenarioShape, scenario));
  return deflateRawSync(text, { dictionary, level: 9 }).toString("base64url");
}

/**
 * Decodes a scenario from its replay code.
 * @throws ProtocolError `InvalidInput` if {@link encodeScenario} did not produce the code
 */
export function decodeScenario(replayCode: string): Scenario {
  const scenario = parseOrThrow(scenarioShape, jsonIn(replayCode), "--replay");
  const inconsistency = inconsistencyIn(scenario);
  if (inconsistency !== "") throw malformed(`--replay: ${inconsistency}`);
  return scenario;
}

function jsonIn(replayCode: string): unknown {
  try {
    return JSON.parse(
      inflateRawSync(Buffer.from(replayCode, "base64url"), {
        dictionary,
        maxOutputLength: MAX_REPLAY_BYTES,
      }).toString(),
    );
  } catch {
    throw malformed(
      "--replay: the replay code is invalid or incomplete",
      "Copy the whole code that the failed run printed",
    );
  }
}

function parseOrThrow<const Schema extends v.GenericSchema>(
  schema: Schema,
  input: unknown,
  source: string,
): v.InferOutput<Schema> {
  const result = v.safeParse(schema, input);
  if (result.success) return result.output;
  // A misspelt field is reported as both unknown and missing. Prefer the unknown-field issue, which
  // shows the typo.
  const issue = result.issues.find(({ expected }) => expected === "never") ?? result.issues[0];
  const field = v.getDotPath(issue);
  throw malformed(`${source}: ${field === null ? "" : `${field}: `}${issueText(issue)}`);
}

function issueText({ type, expected, message }: v.BaseIssue<unknown>): string {
  if (type !== "strict_object") return message;
  return expected === "never" ? "there is no such field" : "this field is missing";
}

function parseToml(text: string, path: string): unknown {
  try {
    return parse(text);
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const [what = ""] = error.message.split("\n");
    throw malformed(`${path}:${error.line}:${error.column}: ${what}`);
  }
}

function malformed(what: string, todo = "Correct the scenario"): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}

/** A poll among three devices on one ledger in memory: which files it takes. */
import { Session as Inspector } from "node:inspector/promises";
import { event } from "../../dsl/model/event.ts";
import type { Collected } from "../../dsl/model/action.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import {
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  openSession,
  publicSide,
  systemEntropy,
  wallClock,
} from "../../runtime/index.ts";
import { abortPayload, boolean, record, text } from "../../runtime/schema.ts";

type Vote = { readonly yes: boolean };

const Asked = event("Asked", record({ question: text() }), "device");
const Voted = event("Voted", record<Vote>({ yes: boolean() }), "device");
const Abandoned = event("Abandoned", abortPayload, "device");
const ask = ({ params }: { params: { question: string } }) => params;
const vote = ({ device }: { device: Vote }) => device;
const tally = ({ Vote }: { Vote: Collected<Vote> }) => Vote.filter((v) => v.payload.yes).length;

const votes: ScriptNode = {
  instruction: "AwaitThreshold",
  label: "Vote",
  event: Voted,
  from: "voter",
  atLeast: "all",
  within: 60,
};
const sum: ScriptNode = { instruction: "Compute", label: "Tally", action: tally };
const steps: Readonly<Record<"host" | "voter", readonly ScriptNode[]>> = {
  host: [{ instruction: "WriteToLedger", label: "Ask", event: Asked, payload: ask }, votes, sum],
  voter: [
    { instruction: "AwaitEvent", label: "Ask", event: Asked, from: "host", within: 5 },
    { instruction: "WriteToLedger", label: "Vote", event: Voted, payload: vote },
    votes,
    sum,
  ],
};

/** As the generator writes it. */
function scriptOf(role: "host" | "voter"): Script {
  const end = { instruction: "Return", label: "Tally" } as const;
  const head = { protocol: "poll", digest: "00".repeat(32), abort: Abandoned };
  return { ...head, role, steps: [...steps[role], end] };
}

/** Files of `runtime/` and `dsl/` of which a function is called while the devices hold a poll. */
export async function filesOfPoll(): Promise<readonly string[]> {
  const devices = ["a", "b", "c"].map((id) => deviceOf(id, drawDeviceSecrets(systemEntropy)));
  const roster = accountRoster(devices.map(publicSide));
  const ledger = new MemoryLedger(roster);
  const time = wallClock({ epochMs: 1000 });
  const scripts = { host: scriptOf("host"), voter: scriptOf("voter") };
  const about = { params: { question: "Tea?" }, nonce: systemEntropy(16) };
  const participants = { host: "a", voter: ["b", "c"] };
  const session = openSession({ roster, script: scripts.host, participants, ...about });
  return filesRun(async () => {
    const agents = devices.map((device) => new DeviceAgent({ device, ledger, time }));
    const ends = await Promise.all(agents.map((each) => each.run(session, scripts, { yes: true })));
    const results = ends.flatMap((roles) => Object.values(roles).map((end) => end?.result));
    if (results.join() !== "2,2,2") throw new Error(`the poll came to ${results.join()}`);
  });
}

async function filesRun(run: () => Promise<void>): Promise<readonly string[]> {
  const inspector = new Inspector();
  inspector.connect();
  await inspector.post("Profiler.enable");
  await inspector.post("Profiler.startPreciseCoverage", { callCount: true });
  await run();
  const { result } = await inspector.post("Profiler.takePreciseCoverage");
  inspector.disconnect();
  return result.flatMap(({ url, functions }) => {
    const [, file] = /\/dist\/((?:runtime|dsl)\/.*)\.js$/.exec(url) ?? [];
    const isRun = functions.some(({ ranges }) => ranges.some(({ count }) => count > 0));
    return file !== undefined && isRun ? [file] : [];
  });
}

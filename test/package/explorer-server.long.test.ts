/** `--watch` of `aura explore`, `check` and `generate`, as the package brings them, while somebody edits a protocol. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { rightSource, workbench } from "../codegen/workbench.ts";
import { openLedger } from "../../runtime/node.ts";
import { payment, storeDataKeys } from "../runtime/receipt/scene.ts";
import { found } from "../runtime/stage.ts";
import { root } from "../tidy/source.ts";

const bench = workbench();
afterAll(() => bench.close());

/** A command that stays: what it has said, once that is so, and how it ends at Ctrl+C. */
function start(...args: readonly string[]) {
  const child = spawn(process.execPath, [join(root, "dist/cli/main.js"), ...args], {
    cwd: bench.folder,
  });
  onTestFinished(() => void child.kill());
  let text = "";
  child.stdout.on("data", (bytes: Buffer) => (text += bytes.toString()));
  return {
    says: async (what: RegExp): Promise<RegExpExecArray> => {
      while (!what.test(text)) await once(child.stdout, "data");
      return found(what.exec(text) ?? undefined);
    },
    stop: async (): Promise<unknown> => {
      child.kill("SIGINT");
      const [code] = await once(child, "exit");
      return code;
    },
  };
}

it("shows the choreography as it is now, and tells the browser of each change", async () => {
  bench.write("poll/choreography.ts", rightSource);
  const explorer = start("explore", "poll", "--watch", "--no-open");
  const [, url = ""] = await explorer.says(/(http:\S+)/);
  expect(await (await fetch(url)).text()).toContain("chair broadcasts");
  for (const guess of ["/", "/changes"])
    expect((await fetch(new URL(guess, url))).status).toBe(404);
  const second = await bench.aura("explore", "poll", "--no-open", "--port", new URL(url).port);
  expect(second.errors.join()).toContain("is in use");
  const changes = found((await fetch(`${url}changes`)).body ?? undefined).getReader();
  await changes.read();
  bench.write("poll/choreography.ts", rightSource.replaceAll("chair", "speaker"));
  expect(new TextDecoder().decode((await changes.read()).value)).toContain("data: changed");
  expect(await (await fetch(url)).text()).toContain("speaker broadcasts");
  expect(await explorer.stop()).toBe(0);
});

it("follows a ledger that a device has open", async () => {
  const scene = await payment();
  const { ledger, session } = scene;
  await storeDataKeys(scene, join(bench.folder, "laptop/keys"));
  const device = openLedger(join(bench.folder, "laptop/ledger"), {
    roster: ledger.state.roster,
    device: "laptop",
  });
  onTestFinished(device.close);
  const explorer = start(
    "explore",
    join(root, "test/fixtures/protocols/approvals"),
    "--run",
    "laptop",
    "--no-open",
  );
  const [, url = ""] = await explorer.says(/(http:\S+)/);
  const changes = found((await fetch(`${url}changes`)).body ?? undefined).getReader();
  let text = "";
  const hears = async (what: string): Promise<void> => {
    while (!text.includes(what))
      text += new TextDecoder().decode(found((await changes.read()).value));
  };
  await hears("the ledger holds no session of approvals");
  for (const { bytes } of ledger.events({ session: session.id })) device.ledger.append(bytes);
  await hears("sends Release");
  await changes.cancel();
  expect(await explorer.stop()).toBe(0);
});

it("checks again after a change, between the lines that an editor knows", async () => {
  bench.write("poll/choreography.ts", rightSource);
  const check = start("check", "poll", "--watch", "--format", "tsc");
  await check.says(/^Watching for changes$/m);
  // At once: an editor may save while the command still finds its folders.
  bench.write("poll/choreography.ts", rightSource.replace("Ask . Answer*", "Ask . Reply*"));
  await check.says(
    /^Checking again\npoll\/choreography.ts\(\d+,\d+\): error AURA\d+: .*\n(?:poll.*\n)*Watching for changes$/m,
  );
  expect(await check.stop()).toBe(0);
});

it("keeps to --json when it checks again", async () => {
  bench.write("poll/choreography.ts", rightSource);
  const check = start("check", "--watch", "--json");
  await check.says(/^Watching for changes$/m);
  bench.write("poll/choreography.ts", `${rightSource}\n`);
  await check.says(/^Checking again\n\[\n/m);
  expect(await check.stop()).toBe(0);
});

it("generates again after a change, also in a file of any name and after a refusal", async () => {
  bench.write("poll/choreography.ts", rightSource.replace("Ask . Answer*", "Ask . Reply*"));
  const generate = start("generate", "--watch");
  await generate.says(/^Watching for changes$/m);
  bench.write("survey/questions.ts", rightSource);
  await generate.says(/^written survey.generated.poll\.protocol\.ts$/m);
  bench.write("poll/choreography.ts", rightSource);
  await generate.says(/^written poll.generated.poll\.protocol\.ts$/m);
  bench.remove("survey/questions.ts");
  await generate.says(/^removed survey.generated.poll\.protocol\.ts$/m);
  expect(await generate.stop()).toBe(0);
});

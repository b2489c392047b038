/** The names of format 0 do what they did, and cost nothing to applications that do not use them. */
import { build } from "esbuild";
import { expect, it } from "vitest";
import * as agent from "../../hosts/device/index.ts";
import { runCli } from "../../codegen/index.ts";
import {
  checkGlobal,
  diagnostics,
  epochs,
  isDiagnosticCode,
  optionFault,
  parseSession,
  project,
} from "../../dsl/index.ts";
import { dkd } from "../../protocols/index.ts";
import { signatures } from "../../runtime/crypto/signature.ts";
import {
  childSession,
  localAgents,
  openSession,
  sealEvent,
  signatureOf,
  signedMessage,
  watch,
  writeFact,
} from "../../runtime/index.ts";
import { BurnFolder, KeyStore } from "../../runtime/node.ts";
import {
  ROSTER,
  SESSION,
  bodyOf,
  emptyLedger,
  eventOf,
  publicKeyOf,
} from "../runtime/ledger/fixtures.ts";
import { root } from "../tidy/source.ts";

it("has the language's functions", () => {
  expect(epochs(5)).toBe(5);
  for (const count of [-1, 1.5]) expect(() => epochs(count)).toThrow("whole number");
  expect(parseSession("Ask . Vote*")).toMatchObject([{ label: "Ask" }, { label: "Vote" }]);
  expect(checkGlobal(dkd)).toEqual([]);
  expect(project(dkd, "coordinator").at(-1)).toMatchObject({ instruction: "Return" });
  expect(optionFault("send", ["wihtin"])?.option).toBe("wihtin");
  expect(Object.keys(diagnostics).every(isDiagnosticCode)).toBe(true);
});

it("has the stores that moved", () => {
  expect([KeyStore, BurnFolder]).toEqual([agent.KeyStore, agent.BurnFolder]);
});

it("signs, seals and writes events", () => {
  const parents = ["b", "a"].map((digit) => digit.repeat(64));
  const [body, event] = [bodyOf({ parents }), eventOf({ parents })];
  expect(signatures.verify(publicKeyOf(body.author), signedMessage(body), signatureOf(event))).toBe(
    true,
  );
  expect(sealEvent(body, signatureOf(event))).toEqual(event);
  const [{ ledger, device }] = localAgents("laptop");
  expect(
    writeFact(ledger, device, "ReleaseOperationLock", { operation: "a", token: 1 }, 0).status,
  ).toBe("admitted");
  expect(() => writeFact(ledger, device, "BumpSessionEpoch", { to: 1 }, 0)).toThrow("vote");
});

it("opens a session with a cast", () => {
  const spec = {
    roster: ROSTER,
    script: { protocol: "p", digest: "0" },
    params: {},
    nonce: Uint8Array.of(1),
  };
  const cast = { host: "alice" };
  const parent = openSession({ ...spec, participants: cast });
  expect(openSession({ ...spec, cast })).toEqual({ ...parent, cast });
  const [call, roles] = [{ ...spec, label: "Call", iteration: 0 }, { guest: "host" }];
  expect(childSession(parent, { ...call, cast: roles })).toEqual({
    ...childSession(parent, { ...call, roles }),
    cast: { guest: "alice" },
  });
});

it("watches a ledger, and counts no equivocator", () => {
  const ledger = emptyLedger();
  ledger.append(eventOf({ author: "alice" }).bytes);
  const watcher = watch(ledger, { session: SESSION, authors: ["alice", "bob"] });
  const counts = [watcher.count];
  watcher.onChange(() => counts.push(watcher.count));
  for (const fields of [
    { author: "bob" },
    { author: "carol" },
    { author: "bob", nonce: 1, payload: "other" },
  ])
    ledger.append(eventOf(fields).bytes);
  expect(counts).toEqual([1, 2, 1]);
  expect([...watcher.equivocations().keys()]).toEqual(["bob"]);
  expect(watcher.events().map(({ author }) => author)).toEqual(["alice"]);
});

it.each([
  [["explain", "AURA1001"], 0, "AURA1001"],
  [["generate", "absent.ts"], 2, "absent.ts"],
  [["check", "absent.ts"], 2, "absent.ts"],
  [["draw", "absent.ts"], 2, "absent.ts"],
  [["import", "absent.scr"], 2, "absent.scr"],
  [["own"], 7, ""],
])("runs aura %j synchronously", (args, code, text) => {
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  const host = { cwd: root, out: print, error: print };
  expect(
    runCli(args, host, [(program, _, exit) => void program.command("own").action(() => exit(7))]),
  ).toBe(code);
  expect(lines.join("\n")).toContain(text);
});

it("leaves them out of a bundle that does not use them", async () => {
  const contents = `export { Home } from "./hosts/device/index.ts"; export { choreography } from "./dsl/index.ts";
    export { openLedger } from "./runtime/node.ts"; export { generate } from "./codegen/index.ts";`;
  const { metafile } = await build({
    stdin: { contents, resolveDir: root },
    absWorkingDir: root,
    bundle: true,
    splitting: true,
    outdir: root,
    write: false,
    metafile: true,
    format: "esm",
    platform: "node",
    packages: "external",
  });
  const files = Object.values(metafile.outputs)
    .flatMap(({ inputs }) => Object.entries(inputs))
    .flatMap(([file, { bytesInOutput }]) => (bytesInOutput > 0 ? [file] : []));
  expect(files).toContain("runtime/ledger/store/open.ts");
  expect(files.filter((file) => /deprecated|format0-derivation|^cli\//.test(file))).toEqual([]);
});

/** Models of choreographies in the repository, read from their source as `aura verify` reads them. */
import { resolve } from "node:path";
import { SymbolicScripts } from "../../../cli/loading/symbolic-scripts.ts";
import { compile, openProject } from "../../../codegen/compile.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";

const project = openProject();

export function modelOf(folder: string, name: string, size: number, turns = 2) {
  const file = project.addSourceFileAtPath(resolve("test", folder, "choreography.ts"));
  const { choreographies, locals } = compile(file);
  const choreography = choreographies.find(({ global }) => global.name === name);
  if (choreography === undefined) throw new Error(`${folder} has no choreography ${name}`);
  const symbolic = new SymbolicScripts(project);
  const { scripts, families } = symbolic.protocolOf(choreography, locals);
  const devices = Object.fromEntries(families.map((family) => [family, size]));
  const { meaning } = symbolic;
  const options: VerifyOptions = { devices, turns, meaning, faults: 1, timeouts: "any" };
  return { name: `${name} of ${size}, ${turns} iterations`, scripts, options };
}

/** Between them they use `failover`, `only`, `toOnly`, `each` and a pin of an optional quorum. */
export const withOptions = [
  modelOf("fixtures/protocols/ring-sum", "ring-sum", 2),
  modelOf("fixtures/protocols/workers", "survey", 2),
  modelOf("fixtures/protocols/paxos", "paxos", 2, 1),
  modelOf("contracts/election", "election", 2, 1),
];

/** Takes contracts through the generator, as an application does. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generate } from "../../../codegen/generate.ts";
import type { Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import { root } from "../../tidy/source.ts";
import { contractText } from "./contract.ts";
import type { Contract } from "./contract.ts";

export type Deal = Protocol<object, Participants, unknown, unknown, unknown, object>;

const PREAMBLE = `import { choreography, many, one, type } from "../../dsl/index.ts";
import { z } from "zod";
export const note = z.object({ from: z.string() });
export const deal = `;

/** @returns the protocols by their contracts' seeds */
export async function compile(contracts: readonly Contract[]): Promise<ReadonlyMap<number, Deal>> {
  const cwd = mkdtempSync(join(root, ".fuzz-"));
  const distinct = new Map(contracts.map((contract) => [contract.seed, contract]));
  try {
    const files = [...distinct].map(([seed, contract]) => {
      const file = join(cwd, `${seed}/choreography.ts`);
      mkdirSync(join(cwd, `${seed}`));
      writeFileSync(file, `${PREAMBLE}${contractText(contract)};\n`);
      return file;
    });
    const [refusal] = generate({ files, cwd }).refused;
    if (refusal !== undefined) throw refusal;
    const protocols = new Map<number, Deal>();
    for (const seed of distinct.keys()) {
      const path = join(cwd, `${seed}/generated/deal.protocol.ts`);
      protocols.set(seed, ((await import(path)) as { deal: Deal }).deal);
    }
    return protocols;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

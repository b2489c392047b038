/** Takes contracts through the generator, as an application does. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { generate } from "../../../codegen/generate.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { root } from "../../tidy/source.ts";
import { allowingRisks } from "../allow.ts";

export type Deal = Protocol<object, Participants, unknown, unknown, unknown, object>;

const PREAMBLE = `import { choreography, many, one, type } from "../../dsl/index.ts";
import { z } from "zod";
export const note = z.object({ from: z.string(), stamp: z.string().optional() });
`;

/**
 * @param sources each exports a choreography `deal`
 * @param withCheckpoints adds `checkpointEvery: 1` to the bounded loops of each source that allows it
 * @returns the protocols by their sources
 */
export async function compile(
  sources: readonly string[],
  withCheckpoints = false,
): Promise<ReadonlyMap<string, Deal>> {
  const cwd = mkdtempSync(join(root, ".fuzz-"));
  const distinct = [...new Set(sources)];
  try {
    const files = distinct.map((source, index) => {
      const file = join(cwd, `${index}/choreography.ts`);
      mkdirSync(join(cwd, `${index}`));
      const changed = source.replaceAll("{ atMost:", "{ checkpointEvery: 1, atMost:");
      if (withCheckpoints && changed !== source) {
        writeFileSync(file, `${PREAMBLE}${allowingRisks(changed)}\n`);
        const { refused } = generate({ files: [file], cwd });
        if (!refused.some(({ message }) => /AURA141[45]/.test(message))) return file;
      }
      writeFileSync(file, `${PREAMBLE}${allowingRisks(source)}\n`);
      return file;
    });
    const [refusal] = generate({ files, cwd }).refused;
    if (refusal !== undefined) throw refusal;
    const protocols = new Map<string, Deal>();
    for (const [index, source] of distinct.entries()) {
      const path = join(cwd, `${index}/generated/deal.protocol.ts`);
      protocols.set(source, ((await import(path)) as { deal: Deal }).deal);
    }
    return protocols;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

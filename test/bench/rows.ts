/** The compiler's CPU time for a project whose contract has 4 and 40 of one construct in a row. */
import { constructs, writeRow } from "./row-programs.ts";
import { compileAsUser, inUserFolder } from "./user-project.ts";

/** The most that ten times the contract may cost, in terms of the smaller one. */
const most = 15;

export async function benchRows(print: (line: string) => void): Promise<void> {
  print(`compiler  construct   4, s  40, s  ratio  (at most ${most})`);
  await inUserFolder(async (folder) => {
    for (const construct of constructs) {
      const [few, many] = [writeRow(folder, construct, 4), writeRow(folder, construct, 40)];
      for (const version of ["5.9", "7.0"] as const) {
        const [small, large] = [
          await compileAsUser(version, few),
          await compileAsUser(version, many),
        ];
        const figures = [small, large, large / small].map((each) => each.toFixed(1).padStart(6));
        print(`${version.padEnd(9)} ${construct.padEnd(9)} ${figures.join(" ")}`);
        if (large > most * small) process.exitCode = 1;
      }
    }
  });
}

/** `aura new`: creates a starter folder with a protocol, its test and a program that runs it. */
import { existsSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import type { AddCommand } from "../../codegen/command.ts";
import { generate } from "../../codegen/generate.ts";
import { skippedFolders } from "../../codegen/project/project-files.ts";
import { moduleExtension } from "../../codegen/read/extension.ts";
import { makeFolder, onDisk } from "../../codegen/files/text-file.ts";
import { withResolvableImports } from "../../codegen/project/turbopack.ts";
import { languageNames, schemaNames } from "../../codegen/scribble/names.ts";
import { reservedWords } from "../../codegen/write/imports.ts";
import { commonJsNames } from "../../codegen/files/script-names.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { readPackageJson, setUpProject } from "../starters/project-setup.ts";
import { contractStarter } from "../starters/contract.ts";
import { inlineStarter } from "../starters/inline.ts";

export const addNew: AddCommand = (program, host) => {
  program
    .command("new")
    .argument("<name>", "the protocol's name, optionally after a folder: escrow, or src/two-buyer")
    .option("--inline", "write every role's code into the choreography, instead of a contract")
    .action((given: string, { inline }: { readonly inline?: true }) => {
      const folder = relative(host.cwd, resolve(host.cwd, given)).replaceAll(sep, "/");
      const name = basename(given);
      if (!/^[a-z][a-z0-9]*(?:-[a-z0-9]+)*$/.test(name)) {
        throw invalidInput(
          `'${name}' is not a valid protocol name`,
          "Use lower-case letters, digits and hyphens, starting with a letter",
        );
      }
      if (skippedFolders.has(name)) {
        throw invalidInput(`aura generate skips folders named ${name}`, "Choose another name");
      }
      if (existsSync(join(host.cwd, folder))) {
        throw invalidInput(`${folder} already exists`, "Choose another name, or remove it");
      }
      const manifest = readPackageJson(host.cwd);
      const constant = constantOf(name);
      // The starter already has files named test.ts, main.ts and trial.ts.
      const source = ["test", "main", "trial"].includes(name) ? "choreography.ts" : `${name}.ts`;
      const starter = inline === true ? inlineStarter : contractStarter;
      const files = { [source]: starter.protocol, ...starter.files };
      // Default to `.js` imports: a project without a tsconfig.json is given one that compiles to
      // JavaScript.
      const extension = moduleExtension(join(host.cwd, folder, source).replaceAll(sep, "/"), ".js");
      onDisk(folder, () => {
        for (const [file, text] of Object.entries(files)) {
          const own = text
            .replaceAll('.js";', `${extension}";`)
            .replaceAll("NAME", name)
            .replaceAll("CONSTANT", constant);
          const path = join(host.cwd, folder, file);
          makeFolder(dirname(path));
          writeFileSync(path, withResolvableImports(path, own));
          host.out(`written ${folder}/${file}`);
        }
      });
      // Set up the project before generating, because its tsconfig.json determines the import
      // extensions in the scripts.
      const next = setUpProject(folder, manifest, host);
      const { outcomes } = generate({ files: [`${folder}/${source}`], cwd: host.cwd });
      for (const { path, status } of outcomes) host.out(`${status} ${path}`);
      for (const line of next) host.out(line);
    });
};

/**
 * Returns the identifier for the protocol's exported constant, avoiding reserved words and every
 * name that the templates use.
 */
function constantOf(name: string): string {
  const constant = name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  const used = [...languageNames, ...schemaNames, ...commonJsNames, ...templateNames];
  return reservedWords.has(constant) || used.includes(constant) ? `${constant}Protocol` : constant;
}

/** The identifiers that the starter files use themselves. */
const templateNames: readonly string[] =
  "answered asked console everyone fleet guest host laptop localAgents main many phone result trial trialOf".split(
    " ",
  );

function invalidInput(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}

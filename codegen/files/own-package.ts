/** Where this package is. The depth of a module differs between the sources and the build. */
import { fileURLToPath } from "node:url";

const here: string = fileURLToPath(import.meta.url).replaceAll("\\", "/");
const isSource: boolean = here.endsWith(".ts");

/** This package's root folder, with forward slashes and a trailing one. */
export const packageRoot: string = here.slice(
  0,
  here.lastIndexOf(isSource ? "/codegen/" : "/dist/") + 1,
);

/** The path of one of this package's modules, such as `protocols/index`. */
export function ownModule(name: string): string {
  return isSource ? `${packageRoot}${name}.ts` : `${packageRoot}dist/${name}.js`;
}

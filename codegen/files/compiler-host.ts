/** The file system as the compiler's functions need it. Each path that they use is recorded as an input. */
import { ts } from "ts-morph";
import { asInput } from "./inputs.ts";

export const compilerHost = {
  ...ts.sys,
  fileExists: (path: string): boolean => asInput(path, (each) => ts.sys.fileExists(each)),
  directoryExists: (path: string): boolean => asInput(path, (each) => ts.sys.directoryExists(each)),
  readFile: (path: string): string | undefined => asInput(path, (each) => ts.sys.readFile(each)),
};

/** A warning is given once in a process. A worker runs many test files, and each of them may expect it. */
import { acrossCopies } from "../dsl/support/across-copies.ts";

acrossCopies("warnings.1", new Set<string>()).clear();

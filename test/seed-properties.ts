/** Seeds the property tests that set no seed of their own. fast-check prints the seed of a failure. */
import fc from "fast-check";
import { chooseSeed } from "./seed.ts";

fc.configureGlobal({ seed: chooseSeed() });

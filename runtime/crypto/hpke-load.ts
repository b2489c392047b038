/** Provides the HPKE suite without real time passing, which virtual clocks rely on. */
import * as hpke from "./hpke-suite.ts";

export async function loadSuite(): Promise<typeof hpke> {
  return hpke;
}

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

/** Writes a self-signed certificate and its key as PEM files. */
export async function selfSigned(folder: string, name = "IP:127.0.0.1") {
  const [cert, key] = [join(folder, "cert.pem"), join(folder, "key.pem")];
  const request = "req -x509 -newkey ed25519 -nodes -subj /CN=test -addext".split(" ");
  await promisify(execFile)("openssl", [
    ...request,
    `subjectAltName=${name}`,
    "-keyout",
    key,
    "-out",
    cert,
  ]);
  return { cert, key };
}

/** The cause and remedy for each of Node's file error codes. */
const CORRECT = "Correct the path";
const MOVE = "Move it away, or use another path";
const GRANT = "Give this user access, or use another path";
const FREE = "Free some space, then try again";

export const FAULTS: Readonly<Record<string, readonly [what: string, todo: string]>> = {
  ENOENT: ["there is no such file or folder", CORRECT],
  // Folders are created with their parents, so nothing else can be missing.
  ENOENTmkdir: ["a link or drive on its path leads nowhere", CORRECT],
  EISDIR: ["it is a folder", MOVE],
  ENOTDIR: ["a part of its path is not a folder", CORRECT],
  EEXIST: ["a file is in the way", MOVE],
  ELOOP: ["its symbolic links form a loop", CORRECT],
  ENAMETOOLONG: ["its name is too long", "Use a shorter path"],
  EACCES: ["permission is denied", GRANT],
  EPERM: ["permission is denied", GRANT],
  EROFS: ["the file system is read-only", "Mount it writable, or use another path"],
  ENOSPC: ["the disk is full", FREE],
  EDQUOT: ["the disk quota is used up", FREE],
  EMFILE: ["too many files are open", "Raise the limit with ulimit -n"],
  ERR_INVALID_ARG_VALUE: ["its path is not valid", CORRECT],
};

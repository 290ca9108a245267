// Crashes in the way that its argument names.
class Log {
  append(index) {
    throw new RangeError(`entry ${index} follows a gap`);
  }
  async get(entry) {
    return entry.term;
  }
}

if (process.argv[2] === "throw") setTimeout(() => new Log().append(process.pid));
else if (process.argv[2] === "reject") new Log().get();
else if (process.argv[2] === "assert") require("assert").ok(process.pid === 0, "no leader");
else if (process.argv[2] === "lower-case") {
  // As node-postgres names its errors.
  class DatabaseError extends Error {
    name = "error";
  }
  throw new DatabaseError("terminating connection");
} else for (const log = []; ; ) log.push(new Array(1000).fill(0));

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
else for (const log = []; ; ) log.push(new Array(1000).fill(0));

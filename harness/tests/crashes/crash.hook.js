// Fails the assertion that its argument names, and prints that with a handler of its own.
const assert = require("assert");

process.on("uncaughtException", (error) => {
  console.error("fatal:", error);
  process.exit(1);
});

function append(index) {
  assert.ok(index === 0, "the log has a gap");
}

function vote(term) {
  assert.ok(term === 0, "voted twice");
}

setTimeout(process.argv[2] === "append" ? append : vote, 0, process.pid);

// Paths begin at the top of the repository. CommonJS, because `import` ignores NODE_PATH.
const js = require("@eslint/js");
const globals = require("globals");

// The list does not grow.
const olderThanThisCheck = [
  "harness/results/src/report/html/script/{charts,data,live,messages,operations,page,view}.js",
  "harness/tests/browser/{measure,page,screenshots}.mjs",
  "workloads/systems/toy-js/{bridge,server}.js",
];

module.exports = [
  { ignores: ["target/", "runs/", "trial/", "harness/spec/workloads/", ...olderThanThisCheck] },
  js.configs.recommended,
  { ignores: ["harness/results/**"], languageOptions: { globals: globals.node } },
  {
    files: ["harness/results/**/*.js"],
    languageOptions: { globals: globals.browser, sourceType: "script" },
  },
];

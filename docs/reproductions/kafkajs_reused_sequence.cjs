// KafkaJS's idempotent producer acknowledges a record that is not in the log, if the connection
// closes instead of the response to a concurrent send.
//
// usage: node kafkajs_reused_sequence.cjs KAFKA_HOME    (needs kafkajs; exits with 0 if reproduced)
const { execFileSync, spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const net = require("node:net");
const os = require("node:os");
const { Kafka } = require("kafkajs");

const HOST = "127.0.0.1";
const JAVA = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", `${process.argv[2]}/libs/*`];

// The next request with this text loses its response.
let doomedText = null;

function socketFactory({ host, port, onConnect }) {
  const socket = net.connect({ host, port }, onConnect);
  const write = socket.write.bind(socket);
  socket.write = (data, ...rest) => {
    if (doomedText && data.includes(doomedText)) {
      doomedText = null;
      socket.removeAllListeners("data").once("data", () => socket.emit("end"));
    }
    return write(data, ...rest);
  };
  return socket;
}

async function freePorts() {
  const servers = [0, 1].map(() => net.createServer().listen(0, HOST));
  await Promise.all(servers.map((server) => once(server, "listening")));
  const ports = servers.map((server) => server.address().port);
  servers.forEach((server) => server.close());
  return ports;
}

function startBroker(home, port, controllerPort) {
  const file = `${home}/server.properties`;
  const settings = [
    "process.roles=broker,controller",
    "node.id=1",
    `controller.quorum.voters=1@${HOST}:${controllerPort}`,
    "controller.listener.names=CONTROLLER",
    `listeners=PLAINTEXT://${HOST}:${port},CONTROLLER://${HOST}:${controllerPort}`,
    `log.dirs=${home}/data`,
    "offsets.topic.replication.factor=1",
    "offsets.topic.num.partitions=1",
    "log.cleaner.enable=false",
  ];
  fs.writeFileSync(file, settings.join("\n"));
  const format = ["kafka.tools.StorageTool", "format", "-t", "ZmF1bHRsaW5lLWthZmthAA", "-c", file];
  execFileSync("java", [...JAVA, ...format], { stdio: "ignore" });
  return spawn("java", [...JAVA, "kafka.Kafka", file], { stdio: "ignore" });
}

async function readLog(kafka, topic) {
  const consumer = kafka.consumer({ groupId: topic });
  await consumer.subscribe({ topic, fromBeginning: true });
  const log = [];
  await new Promise((done) => {
    const eachMessage = async ({ message }) => {
      log.push(`${message.value}`);
      if (log.at(-1) === "last") done();
    };
    consumer.run({ eachMessage });
  });
  return log;
}

// Returns the records that were acknowledged, and are not in the log.
async function lostRecords(kafka, topic, doomed) {
  await kafka.admin().createTopics({ topics: [{ topic }] });
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  const acknowledged = [];
  const send = async (value) => {
    await producer.send({ topic, messages: [{ value }] });
    acknowledged.push(value);
  };

  await send("first");
  doomedText = doomed;
  await Promise.all([send("aaaa"), send("bbbb")]);
  await send("last");

  const log = await readLog(kafka, topic);
  console.log(`${topic}: acknowledged ${acknowledged.join(" ")}; the log has ${log.join(" ")}`);
  return acknowledged.filter((value) => !log.includes(value));
}

async function main() {
  const home = fs.mkdtempSync(`${os.tmpdir()}/kafkajs-`);
  const [port, controllerPort] = await freePorts();
  const broker = startBroker(home, port, controllerPort);
  try {
    const brokers = [`${HOST}:${port}`];
    const retry = { retries: 30, maxRetryTime: 3000 };
    const kafka = new Kafka({ brokers, socketFactory, retry, logLevel: 0 });
    await kafka.admin().connect();
    const withoutFault = await lostRecords(kafka, "without-fault", null);
    const withFault = await lostRecords(kafka, "lost-response", "bbbb");
    return withoutFault.length === 0 && withFault.length > 0;
  } finally {
    broker.kill("SIGKILL");
    await once(broker, "exit");
    fs.rmSync(home, { recursive: true });
  }
}

main().then((isReproduced) => process.exit(isReproduced ? 0 : 1));

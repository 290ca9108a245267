//! The adapter of RabbitMQ.

use super::super::real_server::free_port;
use super::*;

/// One node, with a name server of Erlang that ends with it.
struct Rabbit {
    lab: Lab,
    epmd: RealServer,
}

impl Rabbit {
    async fn start() -> Option<Self> {
        if !["rabbitmq-server", "rabbitmqctl", "epmd", "python3"].into_iter().all(installed) {
            return None;
        }
        let epmd_port = free_port();
        let peer_port = free_port().to_string();
        let mut epmd = Command::new("epmd");
        epmd.args(["-address", "127.0.0.1", "-port", &epmd_port.to_string()]);
        let directory = tempfile::tempdir().unwrap();
        let epmd = RealServer::start(epmd, Ipv4Addr::LOCALHOST, epmd_port, directory);
        // The name n1 resolves in runs only, so the node forms no cluster.
        let environment = [
            ("ERL_EPMD_ADDRESS", "127.0.0.1"),
            ("ERL_EPMD_PORT", &epmd_port.to_string()),
            ("RABBITMQ_CONFIG_FILE", "{{ node.files }}/none.conf"),
            ("RABBITMQ_DIST_PORT", &peer_port),
            ("RABBITMQ_NODENAME", "rabbit@localhost"),
            ("RABBITMQ_NODE_IP_ADDRESS", "{{ node.address }}"),
            ("RABBITMQ_SERVER_START_ARGS", "-kernel inet_dist_use_interface {127,0,0,1}"),
        ];
        let lab = Lab::start("rabbitmq", 1, 5672, &environment)?;
        lab.wait_until_ready().await;
        Some(Self { lab, epmd })
    }

    /// Runs `rabbitmqctl`.
    fn operate(&self, arguments: &[&str]) {
        let home = tempfile::tempdir().unwrap();
        let mut command = Command::new("rabbitmqctl");
        command.args(["--node", "rabbit@localhost"]).args(arguments).env("HOME", home.path());
        command.env("ERL_EPMD_ADDRESS", "127.0.0.1");
        command.env("ERL_EPMD_PORT", self.epmd.port.to_string());
        let flags = "-setcookie trial -kernel inet_dist_use_interface {127,0,0,1}";
        let output = command.env("RABBITMQ_CTL_ERL_ARGS", flags).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}

// One test, because a node takes seconds to start.
#[tokio::test(flavor = "multi_thread")]
async fn only_a_confirm_of_rabbitmq_is_a_success() {
    let Some(mut rabbit) = Rabbit::start().await else { return };
    let mut client = rabbit.lab.client_of(ObjectKind::Broker);
    zero_is_a_message(&mut client).await;
    // The channel is closed: no such delivery.
    check(&client.perform(Action::Ack(json!(99)), LONG).await, Info, "PRECONDITION_FAILED");
    full_queue_refuses(&rabbit, &mut client).await;
    deleted_queue_is_not_empty(&rabbit, &mut client).await;

    check(&client.perform(Action::Publish(1), LONG).await, Success, "");
    rabbit.operate(&["set_vm_memory_high_watermark", "0"]);
    // The alarm reaches the connection a little later.
    let blocked = first_without_success(&mut client, "k1", SHORT).await;
    check(&blocked, Info, "timed out");

    rabbit.lab.servers[0].kill();
    check(&client.perform(Action::Publish(2), SHORT).await, Fail, "not sent");
    assert!(!rabbit.lab.is_ready().await);
}

async fn zero_is_a_message(client: &mut Bed) {
    check(&client.perform(Action::Enqueue(0), LONG).await, Success, "");
    assert_eq!(client.perform(Action::Dequeue, LONG).await.value, json!(0));
    check(&client.perform(Action::Publish(0), LONG).await, Success, "");
    let delivery = client.perform(Action::Receive(Consumer::Forgets), LONG).await.value;
    assert_eq!(delivery[1], 0);
    check(&client.perform(Action::Ack(delivery[0].clone()), LONG).await, Success, "");
    for element in [0, -1] {
        check(
            &client.perform(Action::Insert { element, reports_change: false }, LONG).await,
            Success,
            "",
        );
    }
    let elements = client.perform(Action::Read { missing: json!([]) }, LONG).await;
    assert_eq!(elements.value, json!([0, -1]), "{elements:?}");
}

async fn full_queue_refuses(rabbit: &Rabbit, client: &mut Bed) {
    let limit = r#"{"max-length": 1, "overflow": "reject-publish"}"#;
    rabbit.operate(&["set_policy", "limit", "^full$", limit]);
    // Method (60, 120) is basic.nack.
    check(&first_without_success(client, "full", LONG).await, Info, "(60, 120)");
}

/// Clients that have declared a queue use it after an operator has deleted it.
async fn deleted_queue_is_not_empty(rabbit: &Rabbit, client: &mut Bed) {
    let mut consumer = rabbit.lab.client_of(ObjectKind::Broker);
    check(&consumer.perform_on("gone", Action::Dequeue, LONG).await, Success, "");
    check(&client.perform_on("gone", Action::Publish(1), LONG).await, Success, "");
    rabbit.operate(&["delete_queue", "gone"]);
    // A confirm follows the returned message.
    check(&client.perform_on("gone", Action::Publish(2), LONG).await, Info, "NO_ROUTE");
    check(&consumer.perform_on("gone", Action::Dequeue, LONG).await, Info, "NOT_FOUND");
}

async fn first_without_success(client: &mut Bed, queue: &str, limit: Duration) -> Outcome {
    for message in 0..10_000 {
        let outcome = client.perform_on(queue, Action::Publish(message), limit).await;
        if outcome.event_type != Success {
            return outcome;
        }
    }
    panic!("every message was confirmed")
}

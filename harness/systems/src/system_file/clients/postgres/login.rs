//! The startup and authentication of PostgreSQL.

use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{ChannelBinding, SCRAM_SHA_256, ScramSha256};
use postgres_protocol::message::backend::Message;
use postgres_protocol::message::frontend;

use super::super::sql::Failure;
use super::connection::Connection;
use crate::system_file::file::clients::postgres::Account;

/// Connects and logs in.
pub(super) async fn log_in(address: &str, account: &Account) -> Result<Connection, Failure> {
    let connection = Connection::connect(address, account.tls.as_ref()).await;
    let mut connection = connection.map_err(Failure::Lost)?;
    let parameters = [
        ("user", account.user.as_str()),
        ("database", &account.database),
        ("application_name", "faultline"),
    ];
    connection.send(|buffer| frontend::startup_message(parameters, buffer)).await?;
    authenticate(&mut connection, account).await?;
    connection.response().await?;
    Ok(connection)
}

async fn authenticate(connection: &mut Connection, account: &Account) -> Result<(), Failure> {
    let Account { user, password, .. } = account;
    let proof = match connection.challenge().await? {
        Message::AuthenticationOk => return Ok(()),
        _ if password.is_empty() => return Err(failed("the server wants a `password`")),
        Message::AuthenticationSasl(_) => return scram(connection, password).await,
        Message::AuthenticationCleartextPassword => password.clone(),
        Message::AuthenticationMd5Password(body) => {
            md5_hash(user.as_bytes(), password.as_bytes(), body.salt())
        }
        _ => return Err(failed("only scram-sha-256, md5 and password are supported")),
    };
    connection.send(|buffer| frontend::password_message(proof.as_bytes(), buffer)).await
}

async fn scram(connection: &mut Connection, password: &str) -> Result<(), Failure> {
    let mut scram = ScramSha256::new(password.as_bytes(), ChannelBinding::unsupported());
    let first = scram.message();
    connection.send(|buffer| frontend::sasl_initial_response(SCRAM_SHA_256, first, buffer)).await?;
    loop {
        match connection.challenge().await? {
            Message::AuthenticationSaslContinue(body) => {
                scram.update(body.data()).map_err(failed)?
            }
            Message::AuthenticationSaslFinal(body) => {
                return scram.finish(body.data()).map_err(failed);
            }
            _ => return Err(failed("an unexpected step of SCRAM")),
        }
        connection.send(|buffer| frontend::sasl_response(scram.message(), buffer)).await?;
    }
}

fn failed(why: impl std::fmt::Display) -> Failure {
    Failure::Lost(format!("cannot authenticate: {why}"))
}

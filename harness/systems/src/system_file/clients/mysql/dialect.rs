//! The statements that MySQL spells in its own way.

use async_trait::async_trait;

use super::super::sql::{Dialect, Failure, Row, integer, literal};
use super::connection::Connection;

#[async_trait]
impl Dialect for Connection {
    const KEY: &'static str = "`key`";

    fn write(key: &str, value: i64) -> String {
        format!(
            "insert into faultline_registers values ({}, {value}) \
             on duplicate key update value = {value}",
            literal(key)
        )
    }

    fn append(key: &str, element: i64) -> String {
        format!(
            "insert into faultline_lists values ({}, '{element}') \
             on duplicate key update elements = concat(elements, ',{element}')",
            literal(key)
        )
    }

    // INSERT IGNORE would ignore other errors as well.
    fn insert(key: &str, element: i64) -> String {
        format!(
            "insert into faultline_elements values ({}, {element}) \
             on duplicate key update element = element",
            literal(key)
        )
    }

    fn acquire(key: &str, owner: &str, token: i64) -> String {
        let key = literal(key);
        let owner = literal(owner);
        format!(
            "insert into faultline_locks values ({key}, {owner}, {token}) \
             on duplicate key update owner = {owner}, token = {token}"
        )
    }

    async fn rows(&mut self, statement: &str) -> Result<Vec<Row>, Failure> {
        Ok(self.query(statement).await?.rows)
    }

    async fn changes(&mut self, statement: &str) -> Result<bool, Failure> {
        Ok(self.query(statement).await?.changed_rows > 0)
    }

    async fn place(&mut self, insert: &str) -> Result<Option<i64>, Failure> {
        Ok(self.query(insert).await?.generated_id)
    }

    async fn generate(&mut self) -> Result<Option<i64>, Failure> {
        self.place("insert into faultline_ids values (null)").await
    }

    async fn receive(&mut self, key: &str) -> Result<Option<Row>, Failure> {
        // MySQL has no UPDATE ... RETURNING, so this selects a message and then holds it.
        let select_free = format!(
            "select delivery, message from faultline_messages \
             where `key` = {} and (free is null or free <= utc_timestamp(6)) \
             order by delivery limit 1 for update skip locked",
            literal(key)
        );
        let row = self.rows(&select_free).await?.pop();
        if let Some([Some(delivery), _]) = row.as_deref() {
            let hold = format!(
                "update faultline_messages set free = utc_timestamp(6) + interval 1 second \
                 where delivery = {}",
                integer(delivery)?
            );
            self.query(&hold).await?;
        }
        Ok(row)
    }
}

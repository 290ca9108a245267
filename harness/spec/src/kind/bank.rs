//! `kind: bank`: transfers between accounts whose total balance must stay constant.

use checker::Options;
use checker::models::Model;

use super::{
    Action, FinalStep, Generator, Initial, Kind, Operation, Problems, Profile, Work, on, once,
};
use crate::check::Check;

const AMOUNT_MAX: u64 = 5;
/// The fraction of transfers that are so large that their source may have too little.
const LARGE_TRANSFERS: f64 = 0.1;

pub(super) struct Bank;

impl Kind for Bank {
    fn profile(&self) -> Profile {
        Profile {
            keys: &["accounts", "balance", "negative_balances"],
            initial: Initial::Elsewhere("use `balance` to set the initial value of accounts"),
            setup: Some("accounts are funded"),
            ..Profile::new(Model::Bank, &["read", "transfer"], &[Check::Bank])
        }
    }

    fn generate(&self, generator: &mut Generator) -> Operation {
        let key = generator.key();
        let action = match generator.f() {
            "read" => Action::ReadAccounts(accounts(&generator.work)),
            _ => transfer(generator),
        };
        Operation::on(key, action)
    }

    fn final_steps(&self, work: &Work, key: &str, _: usize) -> Vec<FinalStep> {
        once(on(key, [Action::ReadAccounts(accounts(work))]))
    }

    fn examples(&self, key: &str) -> Vec<Operation> {
        let transfer = Action::Transfer { from: 0, to: 1, amount: 1 };
        on(
            key,
            [Action::ReadAccounts(2), transfer, Action::FillAccounts { accounts: 2, balance: 1 }],
        )
    }

    fn options(&self, work: &Work, _: bool) -> Options {
        let total = i64::from(accounts(work)) * i64::from(balance(work));
        let mut options = Options::default();
        options.total = Some(total);
        options.negative_balances = work.negative_balances;
        options
    }

    fn preparation(&self, work: &Work, key: &str) -> Option<Operation> {
        let accounts = accounts(work);
        let balance = balance(work);
        Some(Operation::on(key, Action::FillAccounts { accounts, balance }))
    }

    fn validate(&self, work: &Work, problems: &mut Problems) {
        problems.within("accounts", work.accounts, 2..=1_000);
        problems.within("balance", work.balance, 1..=1_000_000);
    }
}

/// Generates a transfer between two different accounts.
fn transfer(Generator { work, random, extras, .. }: &mut Generator) -> Action {
    let accounts = u64::from(accounts(work));
    let from = random.below(accounts);
    // An offset from 1 to `accounts - 1` reaches every account except the source.
    let to = (from + 1 + random.below(accounts - 1)) % accounts;
    let mut amount = 1 + random.below(AMOUNT_MAX) as u32;
    if extras.provokes_refusals && extras.random.chance(LARGE_TRANSFERS) {
        amount = 1 + extras.random.below(2 * u64::from(balance(work))) as u32;
    }
    Action::Transfer { from: from as u32, to: to as u32, amount }
}

fn accounts(work: &Work) -> u32 {
    work.accounts.unwrap_or(8)
}

fn balance(work: &Work) -> u32 {
    work.balance.unwrap_or(100)
}

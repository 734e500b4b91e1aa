//! Reads the marks in the payment order. Each one stands for the lines of one province and direction.

use super::{Mark, ORDER_SHEET, SHEET, mark};
use crate::statement::diff::{StatementId, province};
use crate::statement::words::{self, Direction};
use crate::table::{Records, TableInput, sheet_names};
use crate::yuan;
use ledger::{Area, Province};
use std::io::Read;

/// A marked row of the payment order.
pub struct Order {
    row: u64,
    identity: StatementId,
    direction: Direction,
    other: Province,
    mark: Mark,
    number: String,
    /// The amount in fen that is confirmed or paid, as the row has it.
    stated: i128,
    /// The same amount, as its lines have it.
    found: i128,
}

/// Reads the marked rows. A csv file and a statement of an earlier version have none.
pub fn read<R: TableInput>(open: impl Fn() -> Result<R, String>) -> Result<Vec<Order>, String> {
    let columns: &[&str] =
        &["mark", "number", "direction", "their code", "line", "to the payee", "to the fund"];
    let mut orders = Vec::new();
    let mut records = match Records::begin(open()?, &[columns]) {
        Ok(records) => records,
        Err(why) => {
            let names = sheet_names(open()?).ok().flatten().unwrap_or_default();
            return if names.iter().any(|name| name == ORDER_SHEET) { Err(why) } else { Ok(orders) };
        }
    };
    while records.advance()? {
        let Some((mark, number)) = mark(&records)? else { continue };
        let row = records.line();
        if records.cell("their code")?.is_empty() {
            return Err(tr!("row {row} has a mark, but is a total: mark each province by itself", row));
        }
        let stated = match mark {
            Mark::Confirm => records.fen("line")?,
            Mark::Pay => records.fen("to the payee")? + records.fen("to the fund")?,
            _ => {
                return Err(tr!(
                    "row {row} can only be marked 确认 or 已付款: other marks belong to single lines",
                    row
                ));
            }
        };
        if mark == Mark::Pay && stated == 0 {
            return Err(tr!(
                "row {row} has nothing to pay: both sides confirm first, and then the statement is built again",
                row
            ));
        }
        let mut identity = StatementId::default();
        identity.of_row(&records)?;
        let other = records.read("their code", &tr!("province such as 44"), province)?;
        orders.push(Order {
            row,
            identity,
            direction: direction(&records)?,
            other,
            mark,
            number,
            stated,
            found: 0,
        });
    }
    Ok(orders)
}

fn direction(records: &Records<impl Read>) -> Result<Direction, String> {
    let meant = |text: &str| words::meant(text.as_bytes(), &Direction::ALL, Direction::word);
    records.read("direction", &tr!("direction such as 应付"), meant)
}

/// The mark and the number of the current row in the sheet of lines: its `own`, or else those of its order.
pub fn cover(
    orders: &mut [Order],
    line: &Records<impl Read>,
    (payer, payee): (Area, Area),
    own: Option<(Mark, String)>,
) -> Result<Option<(Mark, String)>, String> {
    if orders.is_empty() {
        return Ok(own);
    }
    let direction = direction(line)?;
    let fits =
        |order: &&mut Order| (order.direction, order.other) == (direction, direction.other(payer, payee));
    let Some(order) = orders.iter_mut().find(fits) else { return Ok(own) };
    let ordered = Some((order.mark, order.number.clone()));
    if order.mark == Mark::Confirm {
        order.found += line.fen("line")?;
        // A dispute is ended by somebody who has looked at it.
        let is_undisputed = line.cell("disputes")?.is_empty();
        return Ok(own.or(ordered.filter(|_| is_undisputed)));
    }
    let outstanding = line.fen("outstanding")?;
    if line.cell("confirmed")? != words::CONFIRMED || outstanding == 0 {
        return Ok(own);
    }
    if own.is_some() {
        let row = line.line();
        let other = order.row;
        return Err(tr!(
            "row {row} has a mark of its own, and is paid by row {other} of the sheet {ORDER_SHEET}: delete one of the marks",
            row,
            other,
            ORDER_SHEET
        ));
    }
    order.found += outstanding;
    Ok(ordered)
}

/// Refuses an order whose lines are not all there, or belong to another statement.
pub fn check(orders: &[Order], of: Option<&StatementId>) -> Result<(), String> {
    for Order { row, identity, stated, found, .. } in orders {
        if of.is_some_and(|of| of != identity) {
            return Err(tr!("row {row} belongs to another statement than the sheet {SHEET}", row, SHEET));
        }
        if stated != found {
            let stated = yuan::grouped(*stated);
            let found = yuan::grouped(*found);
            return Err(tr!(
                "row {row} has {stated}, and its lines in the sheet {SHEET} have {found}",
                row,
                stated,
                SHEET,
                found
            ));
        }
    }
    Ok(())
}

//! Reads the marks in the payment order. Each mark applies to the clearing lines of one province and
//! direction.

use super::MarkEntry;
use super::{LINES_SHEET, Mark, ORDER_SHEET, read_mark};
use crate::columns::PAYMENT_ORDER_COLUMNS;
use crate::data::Parties;
use crate::diff::{StatementId, parse_province};
use crate::words::{self, Direction};
use ledger::Province;
use spreadsheet::yuan;
use spreadsheet::{Input, Kind, TableReader, sheet_names};

/// A marked row of the payment order.
pub struct Order {
    row: u64,
    identity: StatementId,
    direction: Direction,
    other: Province,
    mark: Mark,
    number: String,
    /// The amount in fen that the row says is confirmed or paid.
    stated: i128,
    /// The sum of the lines that the row covers. It must equal `stated`.
    summed: i128,
}

/// Reads the marked rows. A csv file and a statement of an earlier version have none.
pub fn read(input: &Input) -> Result<Vec<Order>, String> {
    let required: &[&[&str]] = &[
        &["mark"],
        &["number"],
        &["direction"],
        &["their code"],
        &["line"],
        &["to the payee"],
        &["to the fund"],
    ];
    let mut orders = Vec::new();
    let mut reader =
        match TableReader::open(input, &Kind { columns: PAYMENT_ORDER_COLUMNS, required, ..Kind::PLAIN }) {
            Ok(reader) => reader,
            Err(error) => {
                let names = sheet_names(input).ok().flatten().unwrap_or_default();
                return if names.iter().any(|name| name == ORDER_SHEET) { Err(error) } else { Ok(orders) };
            }
        };
    while reader.advance()? {
        let Some(MarkEntry { mark, number }) = read_mark(&reader)? else { continue };
        let row = reader.line();
        if reader.cell("their code")?.is_empty() {
            return Err(tr!("row {row} has a mark, but is a total: mark each province by itself", row));
        }
        let stated = match mark {
            Mark::Confirm => reader.fen("line")?,
            Mark::Pay => reader.fen("to the payee")? + reader.fen("to the fund")?,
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
        identity.read_from_row(&reader)?;
        let other = reader.read("their code", || tr!("a province such as 44"), parse_province)?;
        orders.push(Order {
            row,
            identity,
            direction: direction(&reader)?,
            other,
            mark,
            number,
            stated,
            summed: 0,
        });
    }
    Ok(orders)
}

fn direction(reader: &TableReader) -> Result<Direction, String> {
    let parse_direction = |text: &str| words::parse(text, &Direction::ALL, Direction::word);
    reader.read("direction", || tr!("a direction such as 应付"), parse_direction)
}

/// The mark of the current row in the sheet of lines: its `own`, or else that of the order that covers it.
/// Adds the line to the sum of that order.
pub fn effective_mark(
    orders: &mut [Order],
    line: &TableReader,
    parties: Parties,
    own: Option<MarkEntry>,
) -> Result<Option<MarkEntry>, String> {
    if orders.is_empty() {
        return Ok(own);
    }
    // Without these columns, an order would confirm a disputed line, or pay none.
    if let Some(name) = ["disputes", "confirmed"].into_iter().find(|name| !line.has(name)) {
        return Err(tr!("there is no column {name:?}", name));
    }
    let direction = direction(line)?;
    let counterparty = direction.counterparty(parties.payer, parties.payee);
    let Some(order) =
        orders.iter_mut().find(|order| order.direction == direction && order.other == counterparty)
    else {
        return Ok(own);
    };
    let ordered = MarkEntry { mark: order.mark, number: order.number.clone() };

    if order.mark == Mark::Confirm {
        order.summed += line.fen("line")?;
        // A payment order never confirms a disputed line, which must be reviewed and marked individually.
        let is_disputed = !line.cell("disputes")?.is_empty();
        return Ok(if is_disputed || own.is_some() { own } else { Some(ordered) });
    }

    // An order pays only the lines that both sides have confirmed.
    let outstanding = line.fen("outstanding")?;
    if line.cell("confirmed")? != words::CONFIRMED_LABEL || outstanding == 0 {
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
    order.summed += outstanding;
    Ok(Some(ordered))
}

/// Refuses an order whose lines are not all there, or belong to another statement.
pub fn check(orders: &[Order], statement: Option<&StatementId>) -> Result<(), String> {
    for Order { row, identity, stated, summed, .. } in orders {
        if statement.is_some_and(|statement| statement != identity) {
            return Err(tr!(
                "row {row} belongs to another statement than the sheet {SHEET}",
                row,
                LINES_SHEET
            ));
        }
        if stated != summed {
            let stated = yuan::format_grouped(*stated);
            let summed = yuan::format_grouped(*summed);
            return Err(tr!(
                "row {row} has {stated}, and its lines in the sheet {SHEET} have {found}",
                row,
                stated,
                LINES_SHEET,
                summed
            ));
        }
    }
    Ok(())
}

//! Writes a statement as an Excel workbook: Chinese sheets that people print on A4, sign and mark.
//!
//! The small sheets are held in memory. The details may have a million rows, so they are copied row
//! by row from the csv file that was written just before.

use super::data::StatementData;
use super::details::printed_first;
use super::forms::{Form, PRINTED_COLUMNS};
use super::words;
use crate::table::TableReader;
use crate::table::sheet::{Cell, Column, ColumnType, Sheet};
use crate::yuan;
use anyhow::{Error, Result};
use rust_xlsxwriter::{
    Color, DataValidation, DocProperties, ExcelDateTime, Format, FormatAlign, FormatBorder, IgnoreError,
    Workbook, Worksheet, XlsxError,
};
use std::io::{Read, Write};
use std::path::Path;

/// The most rows of details in the workbook. A sheet has room for 1,048,576 rows.
pub const MAX_DETAIL_ROWS: u64 = 1_000_000;
/// The row of the headings. The title and the subject stand above it.
const HEADINGS_ROW: u32 = 2;
/// The height of a row with one line, in points.
const ROW_HEIGHT: f64 = 18.0;
/// The paper size A4, as a printer code.
const A4: u8 = 9;
/// The font of Chinese forms.
const FONT: &str = "宋体";

/// The source of the details.
pub enum Details<R: Read> {
    /// The csv file with this name, and the number of its rows.
    Rows(Box<TableReader<R>>),
    /// There are too many rows for a sheet. The csv file with this name has them.
    Elsewhere(String),
}

/// Writes the workbook: forms, the details, and further forms. The details wait in a temporary file in `dir`.
pub fn write<R: Read>(
    out: impl Write + Send,
    dir: &Path,
    data: &StatementData,
    forms: &[Form],
    details: Details<R>,
    trailing_forms: &[Form],
) -> Result<()> {
    let mut book = Workbook::new();
    // The workbook gets the time of the month, not the current time, so that the same statement has
    // the same bytes.
    let created = ExcelDateTime::from_ymd(data.month.year, data.month.month, 1)?;
    let title = format!("跨省共济清算对账单 {}", subject(data));
    book.set_properties(
        &DocProperties::new().set_title(title).set_author("gongji").set_creation_datetime(&created),
    );
    // The default size of cells in a Chinese Excel.
    let plain = Format::new().set_font_name(FONT).set_font_size(11).set_align(FormatAlign::VerticalCenter);
    book.set_default_format(&plain, 18, 72)?;
    let styles = Styles::new();
    for form in forms {
        write_form(book.add_worksheet(), data, &styles, form)?;
    }
    let sheet = book.set_tempdir(dir)?.add_worksheet_with_constant_memory()?;
    let columns = printed_first();
    let form = Form::new("跨省共济清算明细表", Sheet { name: "明细", columns: &[], rows: Vec::new() });
    let mut writer = SheetWriter::new(sheet, data, &styles, &form, &columns)?;
    writer.set_widths(&columns.iter().map(|column| column.width).collect::<Vec<_>>())?;
    match details {
        Details::Rows(mut reader) => {
            while let Some(cells) = reader.cells(&columns).map_err(Error::msg)? {
                writer.write_row(&cells, false)?;
            }
        }
        Details::Elsewhere(file) => {
            let note = format!("明细超过 {MAX_DETAIL_ROWS} 行，工作表放不下，见文件 {file}");
            writer.sheet.write_string(writer.first_row, 0, note)?;
        }
    }
    writer.finish_rows()?;
    writer.finish()?;
    for form in trailing_forms {
        write_form(book.add_worksheet(), data, &styles, form)?;
    }
    Ok(book.save_to_writer(out)?)
}

/// The owner and the month: `广东省　2026年10月`.
fn subject(data: &StatementData) -> String {
    let year = data.month.year;
    let month = data.month.month;
    let open = if data.closed.is_none() { "（未关账，仅供参考）" } else { "" };
    let owner = data.owner.area.map_or_else(|| words::full_province(data.owner.province), words::full_area);
    format!("{owner}　{year}年{month}月{open}")
}

fn write_form(sheet: &mut Worksheet, data: &StatementData, styles: &Styles, form: &Form) -> Result<()> {
    let mut writer = SheetWriter::new(sheet, data, styles, form, form.sheet.columns)?;
    writer.set_widths(&form.widths())?;
    for row in &form.sheet.rows {
        writer.write_row(row, false)?;
    }
    writer.finish_rows()?;
    for row in &form.totals {
        writer.write_row(row, true)?;
    }
    if writer.is_signed() {
        writer.write_signatures()?;
    }
    Ok(writer.finish()?)
}

/// The formats of cells. Each has three variants: for rows, for totals, and for columns that are not printed.
struct Styles {
    title: Format,
    unit: Format,
    head: Format,
    stamp: Format,
    /// For texts that take several lines.
    long: Format,
    words: [Format; 3],
    id: [Format; 3],
    money: [Format; 3],
    large: [Format; 3],
    count: [Format; 3],
    day: [Format; 3],
    entry: [Format; 3],
}

impl Styles {
    fn new() -> Styles {
        let plain =
            || Format::new().set_font_name(FONT).set_font_size(11).set_align(FormatAlign::VerticalCenter);
        let variants = |format: Format| {
            let row = format.clone().set_border(FormatBorder::Thin);
            [row.clone(), row.set_bold(), format.set_font_color(Color::Gray)]
        };
        let head = plain().set_bold().set_text_wrap().set_align(FormatAlign::Center);
        let mut entry = variants(plain().set_indent(1).set_num_format("@"));
        entry[0] = entry[0].clone().set_background_color(Color::RGB(0xFFF9DB));
        Styles {
            title: plain().set_font_size(18).set_bold().set_align(FormatAlign::Center),
            unit: plain().set_align(FormatAlign::Right),
            head: head.set_background_color(Color::RGB(0xEDEDED)).set_border(FormatBorder::Thin),
            stamp: plain().set_align(FormatAlign::Top),
            long: plain().set_indent(1).set_text_wrap().set_border(FormatBorder::Thin),
            words: variants(plain().set_indent(1).set_shrink()),
            id: variants(plain().set_indent(1).set_shrink().set_num_format("@")),
            // The underscore leaves room at the right.
            money: variants(plain().set_shrink().set_num_format("#,##0.00_ ;[Red]-#,##0.00_ ")),
            large: variants(plain().set_shrink().set_num_format("@_ ").set_align(FormatAlign::Right)),
            count: variants(plain().set_num_format("#,##0")),
            day: variants(plain().set_num_format("yyyy-mm-dd").set_align(FormatAlign::Center)),
            entry,
        }
    }

    fn of(&self, kind: ColumnType) -> &[Format; 3] {
        match kind {
            ColumnType::Id => &self.id,
            ColumnType::Words | ColumnType::Remarks => &self.words,
            ColumnType::Money => &self.money,
            ColumnType::Count => &self.count,
            ColumnType::Day => &self.day,
            ColumnType::Entry => &self.entry,
        }
    }
}

/// The number of lines that a cell takes. Chinese characters are twice as wide as others.
fn line_count(cell: &Cell, width: u8) -> u32 {
    let Cell::Text(text) = cell else { return 1 };
    let wide = |letter: char| 1 + u32::from(letter >= '\u{3000}');
    // A column loses a digit on each side.
    words::chinese_part(text).chars().map(wide).sum::<u32>().div_ceil(u32::from(width) - 2)
}

/// A sheet that is being written.
struct SheetWriter<'a> {
    sheet: &'a mut Worksheet,
    styles: &'a Styles,
    form: &'a Form,
    columns: &'a [Column],
    /// The first row below the headings.
    first_row: u32,
    next_row: u32,
}

impl<'a> SheetWriter<'a> {
    fn new(
        sheet: &'a mut Worksheet,
        data: &StatementData,
        styles: &'a Styles,
        form: &'a Form,
        columns: &'a [Column],
    ) -> Result<SheetWriter<'a>, XlsxError> {
        let first = HEADINGS_ROW + 1 + u32::from(!form.groups.is_empty());
        let mut writer = SheetWriter { sheet, styles, form, columns, first_row: first, next_row: first };
        writer.write_header(data)?;
        Ok(writer)
    }

    /// True for the check page, whose few columns have long texts.
    fn is_check(&self) -> bool {
        self.columns.len() < PRINTED_COLUMNS
    }

    /// The last printed column.
    fn last_printed_column(&self) -> u16 {
        let max_columns = if self.form.hidden.is_empty() { PRINTED_COLUMNS } else { usize::MAX };
        self.columns.len().min(max_columns) as u16 - 1 // some dozens
    }

    fn is_signed(&self) -> bool {
        !self.form.notes.is_empty()
    }

    /// True if the texts of a column may take several lines.
    fn is_long(&self, kind: ColumnType) -> bool {
        self.is_check() || kind == ColumnType::Remarks
    }

    fn write_header(&mut self, data: &StatementData) -> Result<(), XlsxError> {
        let Form { title, groups, hint, hidden, .. } = self.form;
        let is_signed = self.is_signed();
        let right = self.last_printed_column();
        let first = self.first_row;
        let styles = self.styles;
        let is_check = self.is_check();
        let sheet = &mut *self.sheet;
        sheet.set_default_row_height(ROW_HEIGHT);
        sheet.set_row_height(0, 30)?.merge_range(0, 0, 0, right, title, &styles.title)?;
        sheet.set_row_height(1, 20)?.write_string(1, 0, subject(data))?;
        sheet.write_string(1, 3, *hint)?.write_string_with_format(1, right, "单位：元", &styles.unit)?;
        sheet.set_row_height(first - 1, 32)?;
        let mut index = 0;
        for (name, width) in *groups {
            let bottom = if *width == 1 { first - 1 } else { HEADINGS_ROW };
            sheet.merge_range(HEADINGS_ROW, index, bottom, index + width - 1, name, &styles.head)?;
            index += width;
        }
        let mut alone =
            groups.iter().flat_map(|(_, width)| std::iter::repeat_n(*width == 1, usize::from(*width)));
        for (index, column) in (0..).zip(self.columns) {
            if alone.next() != Some(true) {
                sheet.write_string_with_format(first - 1, index, column.zh, &styles.head)?;
            }
            if hidden.contains(&column.en) {
                sheet.set_column_hidden(index)?;
            }
        }
        sheet.set_freeze_panes(first, 0)?;
        sheet.set_landscape().set_paper_size(A4).set_print_fit_to_pages(1, u16::from(is_check));
        sheet.set_margins(0.5, 0.5, 0.6, 0.8, 0.3, 0.4).set_print_center_horizontally(true);
        sheet.set_repeat_rows(0, first - 1)?;
        let signatures = if !is_signed {
            "&L制表：　　　　　　复核：　　　　　　负责人："
        } else {
            ""
        };
        sheet.set_footer(format!("{signatures}&R第 &P 页，共 &N 页"));
        Ok(())
    }

    fn set_widths(&mut self, widths: &[u8]) -> Result<(), XlsxError> {
        (0..).zip(widths).try_for_each(|(index, width)| self.sheet.set_column_width(index, *width).map(drop))
    }

    fn write_row(&mut self, cells: &[Cell], total: bool) -> Result<()> {
        let long = cells.iter().zip(self.columns).filter(|(_, column)| self.is_long(column.kind));
        if let Some(lines) = long.map(|(cell, column)| line_count(cell, column.width)).max() {
            self.sheet.set_row_height(self.next_row, ROW_HEIGHT * f64::from(lines.max(1)))?;
        }
        for (index, column) in (0..).zip(self.columns) {
            let cell = cells.get(usize::from(index)).unwrap_or(&Cell::Blank);
            let variant = if index > self.last_printed_column() { 2 } else { usize::from(total) };
            self.write_cell(index, column.kind, cell, variant)?;
        }
        self.next_row += 1;
        Ok(())
    }

    fn write_cell(
        &mut self,
        index: u16,
        kind: ColumnType,
        write_cell: &Cell,
        variant: usize,
    ) -> Result<(), XlsxError> {
        let styles = self.styles;
        let style = if self.is_long(kind) { &styles.long } else { &styles.of(kind)[variant] };
        let sheet = &mut *self.sheet;
        let row = self.next_row;
        match write_cell {
            Cell::Text(text) => {
                let day = (kind == ColumnType::Day).then(|| ExcelDateTime::parse_from_str(text).ok());
                match day.flatten() {
                    Some(day) => sheet.write_datetime_with_format(row, index, &day, style)?,
                    None => sheet.write_string_with_format(row, index, words::chinese_part(text), style)?,
                }
            }
            // A printed cell stays empty where nothing is owed.
            Cell::Money(0) | Cell::Blank if variant < 2 => sheet.write_blank(row, index, style)?,
            Cell::Blank => return Ok(()),
            // Below this bound, no amount loses a fen as a floating-point number.
            Cell::Money(fen) if fen.abs() <= yuan::MAX_NUMERIC_FEN => {
                sheet.write_number_with_format(row, index, *fen as f64 / 100.0, style)?
            }
            Cell::Money(fen) => sheet.write_string_with_format(
                row,
                index,
                yuan::format_grouped(*fen),
                &styles.large[variant],
            )?,
            Cell::Count(count) => sheet.write_number_with_format(row, index, *count as f64, style)?,
        };
        Ok(())
    }

    /// Offers filters for the rows so far, and the marks in the column for them.
    fn finish_rows(&mut self) -> Result<(), XlsxError> {
        if self.next_row == self.first_row {
            return Ok(());
        }
        let bottom = self.next_row - 1;
        let last = self.columns.len() as u16 - 1; // some dozens
        if !self.is_signed() {
            self.sheet.autofilter(self.first_row - 1, 0, bottom, last)?;
        }
        if let Some(index) =
            (0..).zip(self.columns).find_map(|(index, column)| (column.en == "mark").then_some(index))
        {
            let marks = DataValidation::new()
                .allow_list_strings(&self.form.marks.iter().map(|mark| mark.word()).collect::<Vec<_>>())?
                .set_error_message("请从下拉列表中选择")?;
            self.sheet.add_data_validation(self.first_row, index, bottom, index, &marks)?;
        }
        Ok(())
    }

    /// Writes the notes, and leaves room for signatures and for a seal.
    fn write_signatures(&mut self) -> Result<(), XlsxError> {
        let sheet = &mut *self.sheet;
        for note in &self.form.notes {
            sheet.write_string(self.next_row, 0, note)?;
            self.next_row += 1;
        }
        let row = self.next_row;
        sheet.set_row_height(row, 30)?;
        for (index, name) in [(0, "制表："), (3, "复核："), (6, "负责人：")] {
            sheet.write_string(row, index, name)?;
        }
        // A seal is 42 mm wide.
        sheet.set_row_height(row + 1, 110)?;
        sheet.write_string_with_format(row + 1, 6, "单位（盖章）：", &self.styles.stamp)?;
        sheet.write_string(row + 2, 6, "日期：　　　　年　　月　　日")?;
        self.next_row = row + 3;
        Ok(())
    }

    fn finish(self) -> Result<(), XlsxError> {
        let last = self.columns.len() as u16 - 1;
        let bottom = self.next_row.max(self.first_row + 1) - 1;
        let right = self.last_printed_column();
        self.sheet.set_name(self.form.sheet.name)?.set_print_area(0, 0, bottom, right)?;
        // Codes are text on purpose, so Excel should not warn about them.
        self.sheet.ignore_error_range(self.first_row, 0, bottom, last, IgnoreError::NumberStoredAsText)?;
        Ok(())
    }
}
